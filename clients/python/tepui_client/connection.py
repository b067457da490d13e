"""The options that say how to reach the masters, and the variables that they default to."""

import ipaddress
import os
import re
import ssl
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import NamedTuple, TypedDict

from ._arguments import check_plain_function
from .errors import NotDoneError

_DEV_MASTERS = "127.0.0.1:5060,127.0.0.1:5160,127.0.0.1:5260"


class ConnectionOptions(TypedDict, total=False):
    """The keyword arguments that every client takes. Each defaults to its variable, as in TEPUI_TLS_CA."""

    #: `HOST:PORT` of each master, as a list or separated by commas.
    masters: str | Sequence[str]
    #: A token, `@FILE`, or a function. The file and the function are consulted for each new stream.
    token: str | Callable[[], str]
    #: A PEM file. It turns TLS on, and no other CA is trusted.
    tls_ca: str | Path
    #: The PEM files of a client certificate and its key.
    tls_cert: str | Path
    tls_key: str | Path
    #: Sends the token without TLS to other addresses than loopback.
    allow_plaintext_token: bool


class Address(NamedTuple):
    host: str
    port: int

    @staticmethod
    def parse(text: str) -> "Address":
        found = re.fullmatch(r"(?:\[([\da-fA-F:.]+)\]|([\w.-]+)):(\d{1,5})", text.strip())
        if not found or not 0 < int(found[3]) < 65536:
            raise ValueError(f"the address of a master must be HOST:PORT, not {text!r}")
        return Address(found[1] or found[2], int(found[3]))

    @property
    def is_ip(self) -> bool:
        return ":" in self.host or bool(re.fullmatch(r"\d+(\.\d+){3}", self.host))

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"


class Connection:
    """The checked options. Raises ValueError for bad ones."""

    def __init__(self, options: ConnectionOptions) -> None:
        if unknown := options.keys() - ConnectionOptions.__annotations__.keys():
            raise TypeError(f"unexpected keyword argument {min(unknown)!r}")
        env = os.environ.get
        masters = options.get("masters", env("TEPUI_MASTERS") or _DEV_MASTERS)
        listed = masters.split(",") if isinstance(masters, str) else masters
        self.addresses = [Address.parse(one) for one in listed or [""]]
        self._token = options.get("token", env("TEPUI_TOKEN"))
        check_plain_function("token", self._token)
        if not (isinstance(self._token, str | None) or callable(self._token)):
            raise TypeError(f"token must be a string or a function, not {type(self._token).__name__}")
        self._ca = options.get("tls_ca", env("TEPUI_TLS_CA"))
        self._cert = options.get("tls_cert", env("TEPUI_TLS_CERT"))
        self._key = options.get("tls_key", env("TEPUI_TLS_KEY"))
        allowed = env("TEPUI_ALLOW_PLAINTEXT_TOKEN", "").lower() in ("1", "true", "yes")
        may_send = not self._token or self._ca or options.get("allow_plaintext_token", allowed)
        # Errors quote these paths, and a key must not get into a log.
        if any("-----BEGIN " in str(one) for one in (self._ca, self._cert, self._key)):
            raise ValueError("tls_ca, tls_cert and tls_key must be the paths of PEM files, not their text")
        if bool(self._cert) != bool(self._key) or (self._cert and not self._ca):
            raise ValueError("a client certificate needs all of tls_cert, tls_key and tls_ca")
        # The program may change its working directory before the next connection.
        self._ca, self._cert, self._key = (
            one and os.path.abspath(one) for one in (self._ca, self._cert, self._key)
        )
        #: The last context that the files gave, with and without the check of the name.
        self._contexts: dict[bool, ssl.SSLContext] = {}
        for address in self.addresses:
            if not may_send and not _is_loopback(address.host):
                raise ValueError(
                    f"the token would be sent without TLS to {address}; give the cluster's CA certificate "
                    "as tls_ca (TEPUI_TLS_CA), or set allow_plaintext_token (TEPUI_ALLOW_PLAINTEXT_TOKEN=1)"
                )

    def metadata(self) -> list[tuple[str, str]]:
        if not self._token:
            return []
        try:
            token = self._token() if callable(self._token) else self._token
        except Exception as error:
            raise NotDoneError("UNAUTHENTICATED", f"the token's function has failed: {error!r}") from error
        if not isinstance(token, str):
            message = f"the token's function must return a string, not {type(token).__name__}"
            raise NotDoneError("INVALID_ARGUMENT", message)
        token = (_read(token[1:]).decode("utf-8-sig", "replace") if token[:1] == "@" else token).strip()
        if not re.fullmatch(r"[\w.~+/-]+=*", token, re.ASCII):
            message = "the token is empty or contains invalid characters; check that it was copied whole"
            raise NotDoneError("INVALID_ARGUMENT", message)
        return [("authorization", f"Bearer {token}")]

    def tls_context(self, *, checks_name: bool = True) -> ssl.SSLContext | None:
        """Reads the PEM files again, so that a program that runs for long finds renewed certificates.

        While a file is being replaced, the last context stays in use.
        """
        if not self._ca:
            return None
        try:
            self._contexts[checks_name] = self._load_context(self._ca, checks_name)
        except NotDoneError:
            if checks_name not in self._contexts:
                raise
        return self._contexts[checks_name]

    def _load_context(self, ca: str | Path, checks_name: bool) -> ssl.SSLContext:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = checks_name
        context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
        context.set_alpn_protocols(["h2"])
        try:
            context.load_verify_locations(cadata=_read(ca).decode("ascii", "ignore"))
        except (ssl.SSLError, ValueError):
            message = f"{ca} has no certificate; give the cluster's CA as a PEM file"
            raise NotDoneError("TLS", message) from None
        try:
            if self._cert:
                # Without a password, OpenSSL would ask for one on the terminal.
                context.load_cert_chain(self._cert, self._key, password="")
        except OSError as error:
            message = f"cannot use {self._cert} with the unencrypted key {self._key}: {error.strerror}"
            raise NotDoneError("INVALID_ARGUMENT", message) from None
        return context


def _read(file: str | Path) -> bytes:
    try:
        return Path(file).read_bytes()
    except OSError as error:
        raise NotDoneError("INVALID_ARGUMENT", f"cannot read {file}: {error.strerror}") from error


def _is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"
