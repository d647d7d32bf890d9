"""transformers' Trainer, which saves at SIGTERM and resumes from its highest checkpoint."""
import torch
from transformers import Trainer, TrainerCallback, TrainingArguments
from transformers.trainer_utils import get_last_checkpoint

import pace


class Model(torch.nn.Linear):
    def forward(self, sample):
        return {"loss": super().forward(sample).square().mean()}


class Pace(TrainerCallback):
    def on_train_begin(self, args, state, control, **_):
        pace.say(f"starts after step {state.global_step}")

    def on_optimizer_step(self, args, state, control, **_):
        pace.after_step(state.global_step + 1)


# Without a GPU, Trainer loads its optimizer to a device that torch.load does not know.
torch.serialization.register_package(9, lambda _: None, lambda storage, device: storage if device == "cpu:0" else None)
arguments = TrainingArguments(
    pace.DIRECTORY, max_steps=pace.STEPS, save_steps=pace.EVERY, save_total_limit=2, enable_jit_checkpoint=True,
    logging_steps=1, report_to="tensorboard", disable_tqdm=True, use_cpu=True, ddp_backend="gloo")
samples = [{"sample": row} for row in torch.randn(256, 512)]
trainer = Trainer(Model(512, 512), arguments, train_dataset=samples, callbacks=[Pace()])
trainer.train(resume_from_checkpoint=get_last_checkpoint(pace.DIRECTORY))
pace.say(f"ends after step {trainer.state.global_step}")
torch.distributed.destroy_process_group()
