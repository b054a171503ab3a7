"""What a schedule means, without any code of the package.

A change is a layer with a start and an end. For each part of a value, the live layer that began
last decides. A layer that does not end within an earlier one ends that one for good. Of two that
begin together, the one that was entered later begins last, unless it is the longer temporary one.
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


def begins_after(layer, other, layers):
    """`layers` are in the order in which they were entered."""
    if layer.start != other.start:
        return layer.start > other.start
    if layer.end != other.end and max(layer.end, other.end) < math.inf:
        return layer.end < other.end
    return layers.index(layer) > layers.index(other)


def is_live(layer, layers, now):
    if not layer.start <= now < min(layer.end, layer.ended_early):
        return False
    rivals = [other for other in layers if other.parts.keys() & layer.parts.keys()]
    later = [other for other in rivals if other.start <= now and begins_after(other, layer, layers)]
    return layer.end == math.inf or all(other.end < layer.end for other in later)


def part_at(layers, part, now):
    having = [layer for layer in layers if part in layer.parts]
    top, *others = [layer for layer in having if is_live(layer, having, now)]
    for layer in others:
        if begins_after(layer, top, layers):
            top = layer
    return top.parts[part]


def price_at(layers, clinic, now):
    return part_at(layers, clinic, now) or part_at(layers, "base", now)
