"""What a schedule means, without any code of the package.

A change is a layer with a start and an end. For each part of a value, the live layer that began
last decides. A layer that does not end within an earlier one ends that one for good.
"""

import math
from dataclasses import dataclass


@dataclass(eq=False)
class Layer:
    parts: dict
    """The value of "base", and of each clinic. None says that a clinic has no rule."""
    start: float
    end: float = math.inf
    ended_early: float = math.inf


def is_live(layer, layers, now):
    if not layer.start <= now < min(layer.end, layer.ended_early):
        return False
    later = [other for other in layers if layer.start < other.start <= now]
    return layer.end == math.inf or all(other.end < layer.end for other in later)


def part_at(layers, part, now):
    having = [layer for layer in layers if part in layer.parts]
    live = [layer for layer in having if is_live(layer, having, now)]
    return max(live, key=lambda layer: layer.start).parts[part]


def price_at(layers, clinic, now):
    return part_at(layers, clinic, now) or part_at(layers, "base", now)
