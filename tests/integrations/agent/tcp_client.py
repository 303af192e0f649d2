"""One connection to an agent's TCP listener, for requests that must share it."""
import http.client
import json


class Connection:
    def __init__(self, port, tls=None):
        self.http = (http.client.HTTPSConnection('127.0.0.1', port, context=tls) if tls
                     else http.client.HTTPConnection('127.0.0.1', port))
        self.http.connect()
        self.http.auto_open = False

    def sender(self, token):
        """Returns a function like Agent.http() that presents this token."""
        def send(method, route, body=None):
            self.http.request(method, route, body, {'X-Vault-Token': token})
            response = self.http.getresponse()
            return response.status, json.loads(response.read() or 'null')
        return send
