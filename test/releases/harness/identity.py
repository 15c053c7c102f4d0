"""An identity provider that consists of one key. Nodes are given the key, so they never call the issuer."""

from __future__ import annotations

import base64
import json
import subprocess
import time

from .releases import NODE
from .report import Json

ISSUER = "https://issuer.example"
# Python's standard library cannot sign.
SIGN = """
const { generateKeyPairSync, sign } = require('node:crypto');
const { publicKey, privateKey } = generateKeyPairSync('ed25519');
const signed = (text) => `${text}.${sign(null, Buffer.from(text), privateKey).toString('base64url')}`;
console.log(JSON.stringify([publicKey.export({ format: 'jwk' }), process.argv.slice(1).map(signed)]));
"""


def create_provider(project: str, subjects: list[str]) -> tuple[Json, list[str]]:
    """Returns a provider whose identities may submit to `project`, and an identity token for each subject."""
    now = int(time.time())
    claims = {"iss": ISSUER, "aud": "quorate", "iat": now, "exp": now + 6 * 3600, "team": project}
    unsigned = [f"{_encode({'alg': 'EdDSA'})}.{_encode({**claims, 'sub': subject})}" for subject in subjects]
    key, tokens = json.loads(subprocess.check_output([NODE, "--eval", SIGN, *unsigned]))
    grant = {"projects": [project], "role": "submitter", "isolation": ["process"]}
    rule = {"claims": {"team": project}, "grants": [grant]}
    return {"issuer": ISSUER, "audience": "quorate", "keys": {"keys": [key]}, "ttl": "2h", "rules": [rule]}, tokens


def decode_token(token: str) -> list[Json]:
    """Returns the header and the claims."""
    return [json.loads(base64.urlsafe_b64decode(part + "==")) for part in token.split(".")[:2]]


def _encode(value: Json) -> str:
    return base64.urlsafe_b64encode(json.dumps(value).encode()).decode().rstrip("=")
