"""Receives the webhooks of oprc-pm on port 9000, checks their signatures, and prints them."""
import base64, hashlib, hmac, http.server, json, time

KEY = base64.b64decode(open("webhook.secret").read().strip().removeprefix("whsec_"))

class Receiver(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        id, sent = self.headers.get("webhook-id", ""), self.headers.get("webhook-timestamp", "0")
        mac = hmac.new(KEY, f"{id}.{sent}.".encode() + body, hashlib.sha256).digest()
        want = "v1," + base64.b64encode(mac).decode()
        signed = any(hmac.compare_digest(want, s) for s in self.headers.get("webhook-signature", "").split())
        if not signed or abs(time.time() - int(sent)) > 300:
            return self.send_error(401)
        event = json.loads(body)
        print(event["severitytext"], event.get("subject"), event["data"].get("message"), flush=True)
        self.send_response(204)
        self.end_headers()

http.server.HTTPServer(("127.0.0.1", 9000), Receiver).serve_forever()
