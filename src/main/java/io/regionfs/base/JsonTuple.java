package io.regionfs.base;

/** A record whose JSON is the array of its components. New components go to the end. */
public interface JsonTuple {}
