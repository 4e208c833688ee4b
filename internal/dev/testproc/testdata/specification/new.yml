name: new
classes: [{key: A}]
deployments:
  - {key: a, package_name: new, class_key: A, target_envs: [oaas-1]}
