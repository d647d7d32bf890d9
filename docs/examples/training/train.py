"""Trains on shuffled JPEG files, with one rank for each task of srun. Saves at intervals and at SIGTERM, and resumes."""
# mypy: disable-error-code="import"
import argparse
import hashlib
import os
import shutil
import signal
import time
from pathlib import Path

import numpy
import torch
import torch.distributed as dist
import torch.distributed.checkpoint as dcp
from PIL import Image
from torch.nn.parallel import DistributedDataParallel
from torch.utils.data import DataLoader

from model import PIXELS, classifier


class Images:
    def __init__(self, directory: Path) -> None:
        self.paths = sorted(directory.glob("*/*.jpg"))

    def __getitem__(self, index: int) -> tuple[torch.Tensor, int]:
        with Image.open(self.paths[index]) as image:
            pixels = numpy.array(image.resize((PIXELS, PIXELS)))
        return torch.from_numpy(pixels) / 255 - 0.5, int(self.paths[index].parent.name)


def batches(images: int, batch: int, epochs: int) -> list[list[int]]:
    """This rank's images in each step. The order depends only on the epoch, so a resumed job sees the same one."""
    rank, ranks = dist.get_rank(), dist.get_world_size()
    steps = []
    for epoch in range(epochs):
        order = numpy.random.default_rng(epoch).permutation(images)[:images - images % (ranks * batch)]
        steps += order.reshape(-1, ranks, batch)[:, rank].tolist()
    return steps


def saved_steps(checkpoints: Path) -> list[int]:
    """torch.distributed.checkpoint writes .metadata when all ranks have written their files."""
    return sorted(int(marker.parent.name) for marker in checkpoints.glob("*/.metadata"))


def save(model: torch.nn.Module, checkpoints: Path, step: int) -> None:
    dcp.save(model.state_dict(), checkpoint_id=checkpoints / str(step))
    if dist.get_rank() == 0:
        for old in saved_steps(checkpoints)[:-2]:
            shutil.rmtree(checkpoints / str(old))


def say(text: str) -> None:
    if dist.get_rank() == 0:
        print(text, flush=True)


def ignore_sigterm(worker: int) -> None:
    """Slurm signals the loader's workers too, but the step under way still needs them."""
    signal.signal(signal.SIGTERM, signal.SIG_IGN)


def train(inputs: Path, checkpoints: Path, batch: int, epochs: int, save_every: int, step_seconds: float) -> None:
    warned = torch.zeros(1)
    signal.signal(signal.SIGTERM, lambda number, frame: warned.fill_(1))

    model = classifier()
    model.load_state_dict(torch.load(inputs / "weights.pt", mmap=True))
    step = first = max(saved_steps(checkpoints), default=0)
    if step:
        dcp.load(model.state_dict(), checkpoint_id=checkpoints / str(step))
    parallel = DistributedDataParallel(model)
    optimizer = torch.optim.SGD(model.parameters(), lr=0.01)
    images = Images(inputs / "images")
    steps = batches(len(images.paths), batch, epochs)
    say(f"starts after step {step} of {len(steps)}")

    for pixels, labels in DataLoader(images, batch_sampler=steps[step:], num_workers=1, worker_init_fn=ignore_sigterm):
        loss = torch.nn.functional.cross_entropy(parallel(pixels), labels)
        optimizer.zero_grad()
        loss.backward()
        optimizer.step()
        time.sleep(step_seconds)
        if step == first:
            say("has trained its first batch")
        step += 1
        stops = warned.clone()
        dist.all_reduce(stops)  # all ranks must stop in the same step
        if stops or step % save_every == 0 or step == len(steps):
            began = time.monotonic()
            save(model, checkpoints, step)
            say(f"saved step {step}, with a loss of {loss.item():.3f}, in {time.monotonic() - began:.2f} s")
        if stops:
            return
    weights = b"".join(tensor.numpy().tobytes() for tensor in model.state_dict().values())
    say(f"finished with weights {hashlib.sha256(weights).hexdigest()[:16]}")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("inputs", type=Path, help="a directory of make_inputs.py")
    parser.add_argument("checkpoints", type=Path)
    parser.add_argument("--batch", type=int, default=8, metavar="IMAGES", help="of one rank in one step (default: 8)")
    parser.add_argument("--epochs", type=int, default=2, help="(default: 2)")
    parser.add_argument("--save-every", type=int, default=20, metavar="STEPS", help="(default: 20)")
    parser.add_argument("--step-seconds", type=float, default=0.25, help="a sleep that stands for the GPU (default: 0.25)")
    torch.set_num_threads(1)
    arguments = parser.parse_args()
    if "SLURM_PROCID" in os.environ and "MASTER_ADDR" in os.environ:
        dist.init_process_group("gloo", rank=int(os.environ["SLURM_PROCID"]), world_size=int(os.environ["SLURM_NTASKS"]))
    else:
        dist.init_process_group("gloo", store=dist.HashStore(), rank=0, world_size=1)
    train(**vars(arguments))
    dist.destroy_process_group()
