"""A GSS-API client with the host's library: `initiator.py SERVICE@HOST mutual|one-way`.

Each line of input is `step` or `wrap` and a token in base64. The answer is `token` and another token.
"""

import sys

import kerberos

flags = kerberos.GSS_C_INTEG_FLAG | (kerberos.GSS_C_MUTUAL_FLAG if sys.argv[2] == "mutual" else 0)
_, context = kerberos.authGSSClientInit(sys.argv[1], gssflags=flags)
for line in sys.stdin:
    verb, _, token = line.strip().partition(" ")
    {"step": kerberos.authGSSClientStep, "wrap": kerberos.authGSSClientWrap}[verb](context, token)
    print("token", kerberos.authGSSClientResponse(context) or "", flush=True)
