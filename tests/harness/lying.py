"""Changes what the lying vault answers or signs. tests/lying/edit.c has the protocol."""
import json
import os
import socket
import threading
from http import HTTPStatus

NO_ANSWER = object()
# 'answer' or 'sign' -> a function that changes the JSON object. It may return NO_ANSWER, or an HTTPStatus.
# The key (kind, pid) concerns one vault. With the kind 'asked', the function only sees each request.
edits = {}


def serve(listener):
    while True:
        with listener.accept()[0] as c:
            head, _, text = b''.join(iter(lambda: c.recv(1 << 20), b'')).partition(b'\n')
            pid, kind, detail = head.decode().split(' ')[:3]
            status = int(detail) if kind == 'answer' else 200
            edit = edits.get((kind, int(pid))) or edits.get(kind)
            if edit and text.startswith(b'{'):
                document = json.loads(text)
                told = edit(document)
                status = 0 if told is NO_ANSWER else told if isinstance(told, HTTPStatus) else status
                text = json.dumps(document, separators=(',', ':'), sort_keys=True).encode()
            c.sendall(b'%d\n' % status + text)


def listen(threads=1):
    """Returns the environment with which a lying vault asks this process. With more threads, an edit may wait."""
    listener = socket.create_server(os.path.abspath('tell'), family=socket.AF_UNIX)
    for _ in range(threads):
        threading.Thread(target=serve, args=[listener], daemon=True).start()
    return {'PL_TELL': os.path.abspath('tell')}
