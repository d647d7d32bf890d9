"""Lightning, which saves its "last" checkpoint at SIGTERM, and an "hpc" checkpoint at SIGUSR1."""
from pathlib import Path

import lightning
import torch
from lightning.pytorch.callbacks import ModelCheckpoint

import pace


class Model(lightning.LightningModule):
    def __init__(self):
        super().__init__()
        self.layer = torch.nn.Linear(512, 512)

    def configure_optimizers(self):
        return torch.optim.Adam(self.parameters())

    def training_step(self, batch):
        return self.layer(batch).square().mean()

    def on_train_start(self):
        pace.say(f"starts after step {self.global_step}")

    def on_train_batch_end(self, *_):
        pace.after_step(self.global_step)


saver = ModelCheckpoint(pace.DIRECTORY, every_n_train_steps=pace.EVERY, save_last=True, save_on_exception=True)
trainer = lightning.Trainer(
    default_root_dir=pace.DIRECTORY, max_steps=pace.STEPS, callbacks=[saver], accelerator="cpu", strategy="ddp",
    devices=1, num_nodes=2, enable_progress_bar=False, enable_model_summary=False)
kind = "hpc" if any(Path(pace.DIRECTORY).glob("hpc_ckpt_*")) else "last"
trainer.fit(Model(), torch.utils.data.DataLoader(torch.randn(256, 512)), ckpt_path=kind)
pace.say(f"ends after step {trainer.global_step}")
