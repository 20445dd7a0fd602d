"""An SNTP server on 127.0.0.1 for the sensor's test.

    sntp.py FILE

FILE says how to answer each request: "silent", "refuse", "truncate", or the seconds by which the date is wrong.
"""

import socket
import struct
import sys
import time
from pathlib import Path

SECONDS_FROM_1900_TO_1970 = 2_208_988_800
VERSION_4_SERVER = 0x24


def response(request: bytes, error_seconds: int = 0, stratum: int = 1, reference: bytes = b"LOCL") -> bytes:
    now = int((time.time() + SECONDS_FROM_1900_TO_1970 + error_seconds) * 2**32) % 2**64
    return struct.pack("!BB10x4sQ8sQQ", VERSION_4_SERVER, stratum, reference, now, request[40:48], now, now)


server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
server.bind(("127.0.0.1", 123))
while True:
    request, client = server.recvfrom(48)
    behavior = Path(sys.argv[1]).read_text().strip()
    if behavior == "refuse":
        server.sendto(response(request, stratum=0, reference=b"RATE"), client)
    elif behavior == "truncate":
        server.sendto(response(request)[:20], client)
    elif behavior != "silent":
        server.sendto(response(request, int(behavior)), client)
