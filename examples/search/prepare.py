"""Writes 400 noisy samples of a sine wave to data.json."""

import json
import math
import random
from pathlib import Path

draw = random.Random(1).random
xs = [2 * draw() - 1 for _ in range(400)]
Path("data.json").write_text(json.dumps([[x, math.sin(3 * x) + (draw() - 0.5) / 5] for x in xs]))
