"""Pushes images to the registry of a cluster."""

from __future__ import annotations

import hashlib
import json

from .api import Api
from .report import Json

OCI = "application/vnd.oci.image."


def push_image(api: Api, repository: str, tag: str) -> list[str]:
    """Pushes an image without files. Returns the paths from which a client pulls it."""

    def push_blob(kind: str, data: bytes) -> Json:
        digest = "sha256:" + hashlib.sha256(data).hexdigest()
        api.call("POST", f"/v2/{repository}/blobs/uploads/?digest={digest}", data)
        return {"mediaType": OCI + kind, "digest": digest, "size": len(data)}

    layer = push_blob("layer.v1.tar", bytes(10_240))
    config = {"architecture": "amd64", "os": "linux", "rootfs": {"type": "layers", "diff_ids": [layer["digest"]]}}
    blobs = [push_blob("config.v1+json", json.dumps(config).encode()), layer]
    manifest = {"schemaVersion": 2, "mediaType": OCI + "manifest.v1+json", "config": blobs[0], "layers": blobs[1:]}
    path = f"/v2/{repository}/manifests/{tag}"
    api.call("PUT", path, manifest, {"content-type": OCI + "manifest.v1+json"})
    return [f"/v2/{repository}/tags/list", path, *(f"/v2/{repository}/blobs/{blob['digest']}" for blob in blobs)]
