"""Fits a polynomial to data.json by gradient descent. Usage: train.py DEGREE RATE"""

import json
import os
import sys
from pathlib import Path

degree, rate = int(sys.argv[1]), float(sys.argv[2])
samples = json.loads(Path("data.json").read_text())
training, validation = samples[:300], samples[300:]
weights = [0.0] * (degree + 1)


def residual(x: float, y: float) -> float:
    return sum(weight * x**power for power, weight in enumerate(weights)) - y


for x, y in training * 20:
    step = rate * residual(x, y)
    weights = [weight - step * x**power for power, weight in enumerate(weights)]

Path("model.json").write_text(json.dumps(weights))
error = sum(residual(x, y) ** 2 for x, y in validation) / len(validation)
Path(os.environ["TEPUI_RESULT"]).write_text(json.dumps({"error": error}))
