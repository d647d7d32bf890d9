"""torch.distributed.checkpoint with a shard on each rank. It writes .metadata last."""
import signal
from pathlib import Path

import torch.distributed as dist
import torch.distributed.checkpoint as dcp
from torch.distributed.tensor import Shard, init_device_mesh, zeros

import pace

signals = []
signal.signal(signal.SIGTERM, lambda number, _: signals.append(number))
dist.init_process_group("gloo")
state = {"weights": zeros((1024, 1024), device_mesh=init_device_mesh("cpu", (dist.get_world_size(),)), placements=[Shard(0)])}
step = max((int(marker.parent.name) for marker in Path(pace.DIRECTORY).glob("*/.metadata")), default=0)
if step:
    dcp.load(state, checkpoint_id=f"{pace.DIRECTORY}/{step}")
assert (state["weights"].to_local() == step).all()
pace.say(f"starts after step {step}")
while step < pace.STEPS and not signals:
    step += 1
    state["weights"] += 1
    pace.after_step(step)
    if signals or step % pace.EVERY == 0:
        dcp.save(state, checkpoint_id=f"{pace.DIRECTORY}/{step}")
pace.say(f"ends after step {step}")
dist.destroy_process_group()
