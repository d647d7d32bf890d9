#!/bin/bash
#SBATCH --nodes=4 --ntasks-per-node=1 --mem=0 --time=4:00:00
#SBATCH --requeue --open-mode=append --signal=B:TERM@600
export MASTER_ADDR=$SLURMD_NODENAME MASTER_PORT=$((20000 + SLURM_JOB_ID % 10000))
mount=/tmp/scratch-$UID-$(realpath saved | sha256sum | head -c 12)
exec regionfs run "$mount" --meta-replicas 1 --grace 5m --requeue \
  --cache inputs=inputs --persist checkpoints=saved --persist-marker .metadata -- \
  srun python3 train.py "$mount/inputs" "$mount/checkpoints"
