/*
 * Stands in for libdl.so.2 while libdisni is linked, and is never loaded. glibc 2.34 moved these functions into libc and
 * gave them new versions. References without a version resolve on older and newer systems alike.
 */
void dlclose(void) {}
void dlerror(void) {}
void dlopen(void) {}
void dlsym(void) {}
