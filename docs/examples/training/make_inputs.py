"""Makes the inputs of train.py: weights.pt, and JPEG files of noise with a tint for each class."""
# mypy: disable-error-code="import"
import argparse
from pathlib import Path

import torch
from PIL import Image

from model import CLASSES, classifier

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("directory", type=Path, help="must be new")
parser.add_argument("--images", type=int, default=640, help="how many (default: 640)")
arguments = parser.parse_args()

torch.manual_seed(0)
arguments.directory.mkdir()
torch.save(classifier().state_dict(), arguments.directory / "weights.pt")
tints = torch.randint(128, (CLASSES, 3))
for number in range(arguments.images):
    label = number % CLASSES
    folder = arguments.directory / "images" / str(label)
    folder.mkdir(parents=True, exist_ok=True)
    pixels = torch.randint(128, (320, 320, 3)) + tints[label]
    Image.fromarray(pixels.byte().numpy()).save(folder / f"{number}.jpg", quality=95)
