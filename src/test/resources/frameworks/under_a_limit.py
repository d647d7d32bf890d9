"""Programs of LimitedJobIT. Arguments: a function, the directory of the inputs, and the cache of that directory."""
import os
import resource
import sys
import time
import zlib
from pathlib import Path

import torch

SAMPLES, SAMPLE_BYTES, BATCH = 4000, 250_000, 40
name, origin, cache = sys.argv[1], Path(sys.argv[2]), Path(sys.argv[3])


def checksum(model):
    return sum(zlib.crc32(weights.detach().numpy()) for weights in model.parameters())


def make_samples():
    for number in range(SAMPLES):
        (origin / str(number)).write_bytes(number.to_bytes(4, sys.byteorder) * (SAMPLE_BYTES // 4))


class Samples(torch.utils.data.Dataset):
    def __len__(self):
        return SAMPLES

    def __getitem__(self, number):
        return number, torch.frombuffer(bytearray((cache / str(number)).read_bytes()), dtype=torch.int32)


def train():
    """Keeps the first epoch, and so needs the memory of the cached copies."""
    loader = torch.utils.data.DataLoader(Samples(), BATCH, shuffle=True, num_workers=2)
    kept = []
    for epoch in range(2):
        for numbers, batch in loader:
            assert batch.shape == (BATCH, SAMPLE_BYTES // 4) and (batch == numbers.int()[:, None]).all()
            if epoch == 0:
                kept.append(batch.clone())
                time.sleep(0.05)
    assert len(kept) * BATCH == SAMPLES


def make_model():
    """A gigabyte, laid out as in the hub's cache."""
    from transformers import GPT2Config, GPT2Model
    model = GPT2Model(GPT2Config(n_embd=1024, n_head=16, n_layer=16))
    model.save_pretrained(origin / 'blobs', max_shard_size='300MB')
    (origin / 'snapshots/main').mkdir(parents=True)
    for blob in (origin / 'blobs').iterdir():
        os.symlink(f'../../blobs/{blob.name}', origin / 'snapshots/main' / blob.name)
    (origin / 'checksum').write_text(str(checksum(model)))


def load_model():
    from transformers import GPT2Model
    model = GPT2Model.from_pretrained(cache / 'snapshots/main')
    faults = []
    for _ in range(3):
        usage = resource.getrusage(resource.RUSAGE_SELF)
        assert checksum(model) == int((origin / 'checksum').read_text())
        now = resource.getrusage(resource.RUSAGE_SELF)
        faults.append(now.ru_minflt + now.ru_majflt - usage.ru_minflt - usage.ru_majflt)
    print('page faults of each pass:', faults)
    assert faults[-1] < 1000, 'the weights do not stay mapped'


globals()[name]()
