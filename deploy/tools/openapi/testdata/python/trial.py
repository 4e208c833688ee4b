"""Creates, deploys, lists and deletes through the generated client. Its argument is the URL of oprc-pm dev."""

import sys

from oprc_pm_client import Client
from oprc_pm_client.api.deployments import delete_deployment, get_deployment, list_deployments, post_deployment
from oprc_pm_client.api.packages import create_package, delete_package, get_package, list_packages
from oprc_pm_client.models import Deployment, Error, Package

client = Client(base_url=sys.argv[1], raise_on_unexpected_status=True)
package = Package.from_dict({
    "name": "hello",
    "classes": [{"key": "Greeter", "function_bindings": [{"name": "greet", "function_key": "greet"}]}],
    "functions": [{"key": "greet", "provision_config": {"container_image": "greeter:1"}}],
})
print(create_package.sync(client=client, body=package).status)

deployment = Deployment(key="hello", package_name="hello", class_key="Greeter", target_envs=["oaas-1"])
print(post_deployment.sync(client=client, body=deployment, wait="60s").condition)
print(get_deployment.sync("hello", client=client).status.selected_envs)

for item in list_packages.sync(client=client) + list_deployments.sync(client=client, package_name="hello"):
    print(type(item).__name__)

refusal = delete_package.sync("hello", client=client)
print(isinstance(refusal, Error) and refusal.reason)
print(delete_deployment.sync_detailed("hello", client=client).status_code)
print(delete_package.sync_detailed("hello", client=client, cascade=True).status_code)
print(get_package.sync_detailed("hello", client=client).status_code)
