"""A trainer publishes a model, and workers compute its gradients: trainer_and_workers.py trainer|worker DIRECTORY

The result does not depend on the number of workers, or on which of them die.
"""
# mypy: disable-error-code="import"
import sys
from pathlib import Path

import torch
from safetensors.torch import load_file, save_file

import regionfs

STEPS, SHARDS = 40, 6

role, root = sys.argv[1], Path(sys.argv[2])
torch.manual_seed(0)
model, truth = torch.nn.Linear(8, 1), torch.arange(8.0)


def train() -> None:
    root.mkdir(exist_ok=True)
    tasks, results = regionfs.Queue(root / "tasks"), regionfs.Queue(root / "results")
    optimizer = torch.optim.SGD(model.parameters(), lr=0.1)
    for step in range(1, STEPS + 1):
        with regionfs.publish(root / "model") as directory:
            save_file(model.state_dict(), directory / "model.safetensors")
        tasks.put_many((step, shard) for shard in range(SHARDS))
        gradients: dict[int, list[torch.Tensor]] = {}
        while len(gradients) < SHARDS:  # a task can run twice
            gradients.update({shard: result for of, shard, result in results.get_many(SHARDS, timeout=120) if of == step})
        for index, parameter in enumerate(model.parameters()):
            parameter.grad = torch.stack([gradients[shard][index] for shard in range(SHARDS)]).mean(0)
        optimizer.step()
    tasks.put(None)
    print(f"the largest error of a weight is {(model.weight - truth).abs().max():.6f}")


def work() -> None:
    versions = regionfs.follow(root / "model", timeout=120)
    version = next(versions)  # so the trainer has created the queues, and its host is their home
    model.load_state_dict(load_file(version.path / "model.safetensors"))
    tasks, results = regionfs.Queue(root / "tasks"), regionfs.Queue(root / "results")
    while True:
        with tasks.task() as task:  # if this worker or its host dies here, another one gets the task
            if task is None:
                return tasks.put(None)  # for the next worker
            step, shard = task
            if version.number < step:
                version = next(versions)
                model.load_state_dict(load_file(version.path / "model.safetensors"))
            inputs = torch.randn(64, 8, generator=torch.Generator().manual_seed(step * SHARDS + shard))
            loss = (model(inputs).squeeze(1) - inputs @ truth).square().mean()
            results.put((step, shard, torch.autograd.grad(loss, list(model.parameters()))))


if role == "trainer":
    train()
else:
    work()
