"""Imports modules that are outside the package, by their paths."""
import importlib.util
import os
import sys

from harness import ROOT


def load(path):
    """Returns the module or package at this path of the source tree.

    It gets the bare name by which its neighbours import it, so that a process has one copy of its state. Load the
    neighbours that it imports first."""
    name = os.path.basename(path).removesuffix('.py')
    file = os.path.join(ROOT, path if path.endswith('.py') else path + '/__init__.py')
    if name not in sys.modules:
        spec = importlib.util.spec_from_file_location(name, file)
        sys.modules[name] = importlib.util.module_from_spec(spec)
        spec.loader.exec_module(sys.modules[name])
    if not os.path.samefile(sys.modules[name].__file__, file):
        raise ImportError(f'cannot load {path}, because {sys.modules[name].__file__} already has the name {name}')
    return sys.modules[name]


def stand_for(name, *paths):
    """Loads these modules, and makes the last one the package's module `name`."""
    sys.modules[name] = [load(path) for path in paths][-1]
