"""Runs each line of standard input, which is a cell as JSON, in one Jupyter kernel. Prints a line of JSON for each."""

import json
import sys

from jupyter_client.manager import start_new_kernel

manager, client = start_new_kernel(startup_timeout=120)
try:
    for line in sys.stdin:
        shown = {"stdout": "", "stderr": ""}

        def show(message, shown=shown):
            content = message["content"]
            if message["msg_type"] == "stream":
                shown[content["name"]] += content["text"]
            if message["msg_type"] == "error":
                shown["error"] = f"{content['ename']}: {content['evalue']}"
            if "interrupt me" in content.get("text", ""):
                manager.interrupt_kernel()

        client.execute_interactive(json.loads(line), output_hook=show)
        print(json.dumps(shown), flush=True)
finally:
    client.stop_channels()
    manager.shutdown_kernel(now=True)
