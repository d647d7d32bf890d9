"""A small image classifier."""
# mypy: disable-error-code="import"
from torch import nn

CLASSES = 10
PIXELS = 64  # of an image's edge


def classifier() -> nn.Module:
    return nn.Sequential(nn.Flatten(), nn.Linear(3 * PIXELS * PIXELS, 256), nn.ReLU(), nn.Linear(256, CLASSES))
