"""Makes the package depend on the client library of its own version."""
import runpy
from typing import Any

from hatchling.metadata.plugin.interface import MetadataHookInterface


class Dependencies(MetadataHookInterface):
    def update(self, metadata: dict[str, Any]) -> None:
        version = runpy.run_path(f"{self.root}/../sdk/python/payledger/_tables.py")["VERSION"]
        metadata["dependencies"] = [f"payledger=={version}", *self.config["others"]]
