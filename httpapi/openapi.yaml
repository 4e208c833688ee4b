openapi: 3.0.3
info:
  title: oprc-pm
  description: >-
    oprc-pm is the Package Manager of an Object-as-a-Service platform. Its nodes form the control plane, and any node can handle
    any request. A cluster is a Kubernetes cluster that runs a Class Runtime Manager (CRM). A unit is one deployment in one
    cluster, and its data grid holds the objects. The paths under `/api/v1/cluster/` manage the control plane itself.


    Lists are plain JSON arrays sorted by key, unless an operation says otherwise. Every error has the schema `Error`. HEAD
    works wherever GET does, and OPTIONS returns 200. Web pages of other origins can read only if `server.cors_allow_origin` allows them. A write from a web page of another origin is refused
    with 403, unless the `server.cors_allow_origin` setting lists that origin.


    Wherever a request takes a package, a deployment, a cluster or another document as JSON, it also takes YAML with
    `Content-Type: application/yaml`. A response with a file has a specific media type, such as `application/wasm`. It is
    also listed as `application/octet-stream`, because client generators know no other type for bytes.


    Every response has an `X-Request-Id` header. Responses to reads and writes also have `X-Oprc-Index`, which is the log index
    of the state that was read or written. They have one `Warning` header for each field or parameter that had no effect.
    In the last two weeks of the caller's token, responses have the header `X-Oprc-Token-Warning`. Its text is for people, and
    says when the token expires and how to renew it. A token that was issued for two weeks or less causes no such header.


    Some requests query the CRMs of several clusters. The response then has the results of the CRMs that responded in time, and
    the `X-Oprc-Failed-Clusters` header lists the other clusters.
  version: v1
  license:
    name: Apache-2.0
servers:
  - url: /
security:
  - {}
  - token: []
tags:
  - name: packages
    description: Packages, their versions, and whole sets of documents.
  - name: deployments
    description: Deployments with their rollouts, units, calls and objects.
  - name: catalogue
    description: The classes and functions of all packages.
  - name: records
    description: What the CRMs report about their units.
  - name: events
    description: The decisions and transitions that the control plane has recorded.
  - name: clusters
    description: The clusters in which classes run, and their agents.
  - name: runtime states
    description: The status, health and figures of units.
  - name: changes
    description: A stream of all changes to documents.
  - name: scripts
    description: WebAssembly modules, and the scripts from which they are built.
  - name: node
    description: The nodes of the control plane itself.
  - name: access
    description: Logins, tokens, grants and projects.
paths:
  /api/v1/packages:
    get:
      operationId: listPackages
      tags: [packages]
      summary: "List packages"
      parameters:
        - $ref: '#/components/parameters/namePattern'
        - $ref: '#/components/parameters/disabled'
        - $ref: '#/components/parameters/tags'
        - $ref: '#/components/parameters/dependsOn'
        - $ref: '#/components/parameters/viewPackages'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/offset'
        - $ref: '#/components/parameters/cursor'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
        - $ref: '#/components/parameters/search'
      responses:
        '200':
          description: The matching packages, or their summaries with `view=summary`.
          headers:
            Link:
              $ref: '#/components/headers/Link'
          content:
            application/json:
              schema:
                type: array
                items:
                  oneOf:
                    - $ref: '#/components/schemas/Package'
                    - $ref: '#/components/schemas/PackageSummary'
        default:
          $ref: '#/components/responses/Error'
    post:
      operationId: createPackage
      tags: [packages]
      summary: "Create a package"
      parameters:
        - $ref: '#/components/parameters/forcePackage'
        - $ref: '#/components/parameters/dryRun'
        - $ref: '#/components/parameters/takeOver'
        - $ref: '#/components/parameters/strict'
        - $ref: '#/components/parameters/allow'
        - $ref: '#/components/parameters/applyDeployments'
        - $ref: '#/components/parameters/idempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            example:
              name: hello
              classes:
                - {key: Greeter, function_bindings: [{name: greet, function_key: greet, stateless: true}]}
              functions:
                - {key: greet, provision_config: {container_image: "greeter:1"}}
            schema:
              $ref: '#/components/schemas/Package'
      responses:
        '200':
          description: The result of a dry run, which shows what would change.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/PackagePlan'
        '201':
          description: The package was created.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              example:
                {id: hello, status: created, message: Package created successfully}
              schema:
                $ref: '#/components/schemas/Outcome'
        '400':
          $ref: '#/components/responses/E400'
        '409':
          $ref: '#/components/responses/E409'
        '413':
          $ref: '#/components/responses/E413'
        '415':
          $ref: '#/components/responses/E415'
        '503':
          $ref: '#/components/responses/E503'
        '504':
          $ref: '#/components/responses/E504'
        '507':
          $ref: '#/components/responses/E507'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/packages/{name}:
    get:
      operationId: getPackage
      tags: [packages]
      summary: "Get a package"
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/viewPackage'
        - $ref: '#/components/parameters/ifNoneMatch'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The package.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Package'
            application/yaml:
              schema:
                $ref: '#/components/schemas/Package'
        '304':
          description: The document has not changed. Its ETag matches `If-None-Match`.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
        '404':
          $ref: '#/components/responses/E404'
        default:
          $ref: '#/components/responses/Error'
    post:
      operationId: updatePackage
      tags: [packages]
      summary: "Replace an existing package"
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/forcePackage'
        - $ref: '#/components/parameters/dryRun'
        - $ref: '#/components/parameters/takeOver'
        - $ref: '#/components/parameters/strict'
        - $ref: '#/components/parameters/allow'
        - $ref: '#/components/parameters/applyDeployments'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/idempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Package'
      responses:
        '200':
          description: The package was stored. For a dry run, the body shows what would change.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                oneOf:
                  - $ref: '#/components/schemas/Outcome'
                  - $ref: '#/components/schemas/PackagePlan'
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        '412':
          $ref: '#/components/responses/E412'
        '413':
          $ref: '#/components/responses/E413'
        '415':
          $ref: '#/components/responses/E415'
        '503':
          $ref: '#/components/responses/E503'
        '504':
          $ref: '#/components/responses/E504'
        '507':
          $ref: '#/components/responses/E507'
        default:
          $ref: '#/components/responses/Error'
    put:
      operationId: putPackage
      tags: [packages]
      summary: "Create or replace a package"
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/forcePackage'
        - $ref: '#/components/parameters/dryRun'
        - $ref: '#/components/parameters/takeOver'
        - $ref: '#/components/parameters/strict'
        - $ref: '#/components/parameters/allow'
        - $ref: '#/components/parameters/applyDeployments'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/ifAbsent'
        - $ref: '#/components/parameters/idempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            example:
              name: hello
              classes:
                - {key: Greeter, function_bindings: [{name: greet, function_key: greet, stateless: true}]}
              functions:
                - {key: greet, provision_config: {container_image: "greeter:1"}}
            schema:
              $ref: '#/components/schemas/Package'
      responses:
        '200':
          description: The existing package was replaced or is unchanged. For a dry run, the body shows what would change.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                oneOf:
                  - $ref: '#/components/schemas/Outcome'
                  - $ref: '#/components/schemas/PackagePlan'
        '201':
          description: The package was created.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              example:
                {id: hello, status: created, message: Package created successfully}
              schema:
                $ref: '#/components/schemas/Outcome'
        '400':
          $ref: '#/components/responses/E400'
        '409':
          $ref: '#/components/responses/E409'
        '412':
          $ref: '#/components/responses/E412'
        '413':
          $ref: '#/components/responses/E413'
        '415':
          $ref: '#/components/responses/E415'
        '503':
          $ref: '#/components/responses/E503'
        '504':
          $ref: '#/components/responses/E504'
        '507':
          $ref: '#/components/responses/E507'
        default:
          $ref: '#/components/responses/Error'
    delete:
      operationId: deletePackage
      tags: [packages]
      summary: "Delete a package"
      description: >-
        The request is refused if other packages depend on this one. It is also refused if the package has deployments, unless
        `cascade` is true.
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/cascade'
        - $ref: '#/components/parameters/dryRunDelete'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/idempotencyKey'
        - $ref: '#/components/parameters/preview'
      responses:
        '200':
          description: The result of a dry run, which shows what would be deleted.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/DeletionPlan'
        '204':
          description: The package was deleted.
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        '412':
          $ref: '#/components/responses/E412'
        '503':
          $ref: '#/components/responses/E503'
        '504':
          $ref: '#/components/responses/E504'
        '507':
          $ref: '#/components/responses/E507'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/packages/{name}/tree:
    get:
      operationId: getPackageTree
      tags: [packages]
      summary: "Get the resource tree of a package"
      description: >-
        Returns the package, its classes and the tree of each of their deployments. A large tree is truncated to the resources
        in the worst state. The tree includes up to 100 deployments, or fewer if they have more than 5,000 units in total. Each
        deployment shows up to 10 clusters, and up to 5 deployments show their rollout.
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The tree, with the package as its root.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ResourceNode'
        '404':
          $ref: '#/components/responses/E404'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/packages/{name}/versions:
    get:
      operationId: listVersions
      tags: [packages]
      summary: "List the versions of a package"
      description: >-
        Returns the kept versions, the newest first, and says where each is pinned and where it runs. Kept are the versions
        that a deployment or one of its revisions names, and the 20 newest others.
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The versions.
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/VersionStatus'
        '404':
          $ref: '#/components/responses/E404'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/packages/{name}/versions/{version}:
    get:
      operationId: getVersion
      tags: [packages]
      summary: "Get a version of a package"
      description: Returns the package as it was stored under this version. Its classes, functions and dependencies never change.
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/packageVersion'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
        - $ref: '#/components/parameters/viewPackage'
      responses:
        '200':
          description: The version.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Package'
            application/yaml:
              schema: {type: string}
        '404':
          $ref: '#/components/responses/E404'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/packages/{name}/promote:
    post:
      operationId: promote
      tags: [packages]
      summary: "Promote a version"
      description: >-
        Pins deployments of the package to a version in one write, like `oprc-pm promote`. That also ends their rollbacks.
        With `from`, the version is the one that has passed in the sources, and the answer is 409 with the reason `NotPassed`
        if none has. The answer is 409 with the reason `Mistake` if a target has rolled that content back, if a source or a
        target has code of its own, or if a dependent rules the version out. A protected target needs the releaser role.
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/allow'
        - $ref: '#/components/parameters/dryRun'
        - $ref: '#/components/parameters/strict'
        - $ref: '#/components/parameters/idempotencyKey'
        - $ref: '#/components/parameters/preview'
      requestBody:
        required: true
        content:
          application/json:
            example:
              {from: [hello-dev], to: [hello-prod], version: "1.1.0"}
            schema:
              $ref: '#/components/schemas/Promotion'
      responses:
        '200':
          description: The targets are pinned. For a dry run, the body shows what would change.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/PromotionResult'
        '400':
          $ref: '#/components/responses/E400'
        '403':
          $ref: '#/components/responses/E403'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        '503':
          $ref: '#/components/responses/E503'
        '504':
          $ref: '#/components/responses/E504'
        '507':
          $ref: '#/components/responses/E507'
        '412':
          $ref: '#/components/responses/E412'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments:
    get:
      operationId: listDeployments
      tags: [deployments]
      summary: "List deployments"
      parameters:
        - $ref: '#/components/parameters/packageName'
        - $ref: '#/components/parameters/ofPackage'
        - $ref: '#/components/parameters/classKey'
        - $ref: '#/components/parameters/targetEnv'
        - $ref: '#/components/parameters/targetCluster'
        - $ref: '#/components/parameters/condition'
        - $ref: '#/components/parameters/status'
        - $ref: '#/components/parameters/unitsIn'
        - $ref: '#/components/parameters/namePattern'
        - $ref: '#/components/parameters/viewList'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/offset'
        - $ref: '#/components/parameters/cursor'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The matching deployments, or their summaries with `view=summary`.
          headers:
            Link:
              $ref: '#/components/headers/Link'
          content:
            application/json:
              schema:
                type: array
                items:
                  oneOf:
                    - $ref: '#/components/schemas/Deployment'
                    - $ref: '#/components/schemas/DeploymentSummary'
        default:
          $ref: '#/components/responses/Error'
    post:
      operationId: postDeployment
      tags: [deployments]
      summary: "Submit a deployment"
      description: >-
        Creates or replaces the deployment whose key is in the request body. The control plane stores the deployment and then
        rolls it out asynchronously. Use `wait` to wait for the outcome.
      parameters:
        - $ref: '#/components/parameters/forceDeployment'
        - $ref: '#/components/parameters/dryRun'
        - $ref: '#/components/parameters/takeOver'
        - $ref: '#/components/parameters/strict'
        - $ref: '#/components/parameters/allow'
        - $ref: '#/components/parameters/wait'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/ifAbsent'
        - $ref: '#/components/parameters/idempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            example:
              {key: hello, package_name: hello, class_key: Greeter, target_envs: [oaas-1]}
            schema:
              $ref: '#/components/schemas/Deployment'
      responses:
        '200':
          description: The deployment was stored. For a dry run, the body shows what would change.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              example:
                {id: hello, status: created, message: Deployment created successfully, generation: 1}
              schema:
                oneOf:
                  - $ref: '#/components/schemas/Outcome'
                  - $ref: '#/components/schemas/Plan'
        '202':
          description: The deployment was stored, but the wait ended before the outcome was known.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Outcome'
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '412':
          $ref: '#/components/responses/E412'
        '413':
          $ref: '#/components/responses/E413'
        '415':
          $ref: '#/components/responses/E415'
        '503':
          $ref: '#/components/responses/E503'
        '504':
          $ref: '#/components/responses/E504'
        '507':
          $ref: '#/components/responses/E507'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}:
    get:
      operationId: getDeployment
      tags: [deployments]
      summary: "Get a deployment"
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/viewOne'
        - $ref: '#/components/parameters/ifNoneMatch'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The deployment, in the form that `view` selects.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                oneOf:
                  - $ref: '#/components/schemas/Deployment'
                  - $ref: '#/components/schemas/DeploymentSummary'
                  - $ref: '#/components/schemas/Methods'
            application/yaml:
              schema:
                $ref: '#/components/schemas/Deployment'
        '304':
          description: The document has not changed. Its ETag matches `If-None-Match`.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
        '404':
          $ref: '#/components/responses/E404'
        default:
          $ref: '#/components/responses/Error'
    put:
      operationId: putDeployment
      tags: [deployments]
      summary: "Create or replace a deployment"
      description: >-
        The control plane stores the deployment and then rolls it out asynchronously. Use `wait` to wait for the outcome.
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/forceDeployment'
        - $ref: '#/components/parameters/dryRun'
        - $ref: '#/components/parameters/takeOver'
        - $ref: '#/components/parameters/strict'
        - $ref: '#/components/parameters/allow'
        - $ref: '#/components/parameters/wait'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/ifAbsent'
        - $ref: '#/components/parameters/idempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            example:
              {key: hello, package_name: hello, class_key: Greeter, target_envs: [oaas-1]}
            schema:
              $ref: '#/components/schemas/Deployment'
      responses:
        '200':
          description: The existing deployment was replaced or is unchanged. For a dry run, the body shows what would change.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                oneOf:
                  - $ref: '#/components/schemas/Outcome'
                  - $ref: '#/components/schemas/Plan'
        '201':
          description: The deployment was created.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Outcome'
        '202':
          description: The deployment was stored, but the wait ended before the outcome was known.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Outcome'
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '412':
          $ref: '#/components/responses/E412'
        '413':
          $ref: '#/components/responses/E413'
        '415':
          $ref: '#/components/responses/E415'
        '503':
          $ref: '#/components/responses/E503'
        '504':
          $ref: '#/components/responses/E504'
        '507':
          $ref: '#/components/responses/E507'
        default:
          $ref: '#/components/responses/Error'
    delete:
      operationId: deleteDeployment
      tags: [deployments]
      summary: "Delete a deployment"
      description: >-
        Deletes the deployment and its units in all clusters. With `cluster`, the deployment is removed from that cluster only.
        If that is its only cluster, the whole deployment is deleted.
        The units are removed asynchronously. Use `wait` to wait until they are gone.
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/deleteCluster'
        - $ref: '#/components/parameters/deleteEnv'
        - $ref: '#/components/parameters/wait'
        - $ref: '#/components/parameters/dryRunDelete'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/idempotencyKey'
        - $ref: '#/components/parameters/preview'
      responses:
        '200':
          description: The deletion was accepted. For a dry run, the body shows what would be deleted.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              example:
                {message: Deployment deleted across environments, id: hello, deleted_envs: [oaas-1]}
              schema:
                oneOf:
                  - $ref: '#/components/schemas/Deletion'
                  - $ref: '#/components/schemas/DeletionPlan'
        '202':
          description: The deletion was accepted, but the wait ended before all units were gone.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Deletion'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        '412':
          $ref: '#/components/responses/E412'
        '503':
          $ref: '#/components/responses/E503'
        '504':
          $ref: '#/components/responses/E504'
        '507':
          $ref: '#/components/responses/E507'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/plan:
    get:
      operationId: getDeploymentPlan
      tags: [deployments]
      summary: "Get the placement plan of a deployment"
      description: Shows in which clusters the deployment should run now, why they were chosen, and which units would change.
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The plan.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Plan'
        '404':
          $ref: '#/components/responses/E404'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/revisions:
    get:
      operationId: listRevisions
      tags: [deployments]
      summary: "List the revisions of a deployment"
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The retained revisions, oldest first.
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/Revision'
        '404':
          $ref: '#/components/responses/E404'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/revisions/{revision}:
    get:
      operationId: getRevision
      tags: [deployments]
      summary: "Get a revision of a deployment"
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/revisionNumber'
        - $ref: '#/components/parameters/viewRevision'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The revision. With `view=yaml`, the body is the deployment as it was at that revision.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Revision'
            application/yaml:
              schema:
                $ref: '#/components/schemas/Deployment'
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/revisions/{revision}/diff:
    get:
      operationId: diffRevisions
      tags: [deployments]
      summary: "Compare two revisions of a deployment"
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/revisionNumber'
        - $ref: '#/components/parameters/diffTo'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: >-
            The differences in the format of `diff -u`. The body is empty if both revisions have the same desired state.
          content:
            text/x-diff:
              schema: {type: string}
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/rollback:
    post:
      operationId: rollbackDeployment
      tags: [deployments]
      summary: "Roll back a deployment"
      description: >-
        Returns the deployment to an earlier revision. If the request names no revision, the target is the newest earlier
        revision that ran in all its clusters and differs from the current one, unless it is rejected. While a rollout is open,
        the target is the good revision that it repeats, or else the newest good one. A rollback to a rejected revision is an
        ordinary release. A deployment with `placement.everywhere` keeps its sites.
        A rollback to the revision that is already running leaves that revision in place. A rollback also resumes a paused rollout.
        It pins the revision's class and functions. If the class has changed, the answer is 409 for a revision that has no `class`; apply the former package then.
        For a member of a group, all members return to the same revision in one write. All are pinned, and a member that the
        revision lacks is withdrawn. The answer is 409 for a revision from before the group, and 503 until the leader has
        stored the group's first revision.
        After an automatic rollback, a request without a revision gets 409 and the reason `Mistake`, because it would take the good one away.
      parameters:
        - $ref: '#/components/parameters/allow'
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/dryRun'
        - $ref: '#/components/parameters/strict'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/idempotencyKey'
        - $ref: '#/components/parameters/preview'
      requestBody:
        required: false
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Rollback'
      responses:
        '200':
          description: >-
            The rollback was accepted, or the deployment is already at that revision. For a dry run, the body shows what would
            change.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                oneOf:
                  - $ref: '#/components/schemas/Outcome'
                  - $ref: '#/components/schemas/Plan'
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        '412':
          $ref: '#/components/responses/E412'
        '503':
          $ref: '#/components/responses/E503'
        '504':
          $ref: '#/components/responses/E504'
        '507':
          $ref: '#/components/responses/E507'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/pause:
    post:
      operationId: pauseDeployment
      tags: [deployments]
      summary: "Pause the rollout of a deployment"
      description: For a member of a group, this pauses all members in one write.
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/idempotencyKey'
      responses:
        '200':
          description: The rollout is paused.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Outcome'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        '412':
          $ref: '#/components/responses/E412'
        '503':
          $ref: '#/components/responses/E503'
        '504':
          $ref: '#/components/responses/E504'
        '507':
          $ref: '#/components/responses/E507'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/resume:
    post:
      operationId: resumeDeployment
      tags: [deployments]
      summary: "Resume the rollout of a deployment"
      description: >-
        Without a revision in the body, continues a paused rollout or retries a failed one, and approves nothing. With a
        revision, lets that revision go beyond its canaries. The answer is 409 unless that revision waits for an approval.
        If the rollout has the reason `ClustersDiffer`, and no pause is to be lifted, a request without a revision begins a
        new revision, which replaces what the clusters run. For a member of a group, this acts on all members.
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/strict'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/idempotencyKey'
      requestBody:
        required: false
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Approval'
      responses:
        '200':
          description: The request was accepted.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Outcome'
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        '412':
          $ref: '#/components/responses/E412'
        '503':
          $ref: '#/components/responses/E503'
        '504':
          $ref: '#/components/responses/E504'
        '507':
          $ref: '#/components/responses/E507'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/restart:
    post:
      operationId: restartDeployment
      tags: [deployments]
      summary: "Restart the data grid of a deployment"
      description: >-
        Replaces the pod of the data grid. The data grid must keep its objects on a volume. If it keeps them in memory, the
        request is refused with 409, because a restart would lose them. The new pod gets the CRM's present image, and the former
        one back if it does not start. This operation pulls no image in advance, and makes no backup.
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/restartCluster'
        - $ref: '#/components/parameters/restartForce'
        - $ref: '#/components/parameters/prepared'
      responses:
        '200':
          description: Kubernetes has accepted the restart. The new pod may not be running yet.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Outcome'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/prepare-restart:
    post:
      operationId: prepareRestart
      tags: [deployments]
      summary: "Prepare the restart of a data grid"
      description: >-
        Asks the CRM for its present image, and has the data grid's machine pull that while the old pod serves. Repeat the
        request while `waits` is set. It is refused with 409 if a restart would be refused, or if the image can't be pulled.
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/restartCluster'
        - $ref: '#/components/parameters/restartForce'
        - $ref: '#/components/parameters/prepared'
      responses:
        '200':
          description: What a restart would change.
          content:
            application/json:
              schema:
                type: object
                required: [due, image]
                properties:
                  due: {type: boolean, description: "True if the data grid or its guard would get another image."}
                  image: {type: string, description: "The image that the data grid would get."}
                  former: {type: string, description: "Its present image, if that differs."}
                  waits: {type: string, description: "Why the restart is not prepared yet. `image` may be empty meanwhile."}
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/restart-functions:
    post:
      operationId: restartFunctions
      tags: [deployments]
      summary: "Restart the functions of a deployment"
      description: >-
        Replaces the pods of the functions in all clusters, so that they read their Secrets again. The data grids keep running,
        and no revision is created. A failure in one cluster does not stop the restart in the others, so check `state` in the
        response. It is safe to repeat the request.


        The caller needs the developer role, and the control plane needs access to the Kubernetes API of each cluster.
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/restartCluster'
      responses:
        '200':
          description: The result for each cluster, which has either accepted the restart or failed.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/FunctionRestart'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        default:
          $ref: '#/components/responses/Error'
    get:
      operationId: getFunctionRestart
      tags: [deployments]
      summary: "Get the progress of a function restart"
      description: >-
        For each cluster, reports the progress of the last restart that it accepted. So a cluster that did not accept your
        restart may report an earlier one as done. The caller needs the developer role.
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/restartCluster'
      responses:
        '200':
          description: The progress in each cluster.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/FunctionRestart'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/invoke/{method}:
    post:
      operationId: invoke
      tags: [deployments]
      summary: "Invoke a method of a deployment"
      description: >-
        Runs the method at most once. After an error with the code `unknown_outcome`, the method may have run. After any other
        API error, it has not run.


        The request body is the method's payload. It can have any content type and can be up to 1 MiB. If the body is empty, a
        WebAssembly module receives `null`. The method has 30 seconds to finish and can return up to 4 MiB. Each node runs up to
        8 concurrent calls per deployment.


        The caller needs the developer role, and the control plane needs access to the cluster's Kubernetes API.
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/callMethod'
        - $ref: '#/components/parameters/callObject'
        - $ref: '#/components/parameters/callCluster'
        - $ref: '#/components/parameters/callPartition'
      requestBody:
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
      responses:
        '200':
          description: >-
            The payload that the method returned, unchanged. The content type is `application/json` if the payload is JSON.
          headers:
            X-Oprc-Call-Status:
              $ref: '#/components/headers/CallStatus'
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        '422':
          description: >-
            The method failed. The body is the payload that it returned, unchanged. This is often `{"error": TEXT}` or plain
            text.
          headers:
            X-Oprc-Call-Status:
              $ref: '#/components/headers/CallStatus'
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
        '504':
          $ref: '#/components/responses/E504'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/objects:
    get:
      operationId: listObjects
      tags: [deployments]
      summary: "List the objects of a deployment"
      description: >-
        Objects are sorted by collection, partition and ID.


        For all operations on objects, the caller needs the developer role, and the control plane needs access to the Kubernetes
        API of the deployment's clusters. A request to list, get or import objects times out after 2 minutes.
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/objectCluster'
        - $ref: '#/components/parameters/objectsPrefix'
        - $ref: '#/components/parameters/objectsCollection'
        - $ref: '#/components/parameters/objectsPartition'
        - $ref: '#/components/parameters/objectsLimit'
        - $ref: '#/components/parameters/objectsCursor'
      responses:
        '200':
          description: One page of objects.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ObjectPage'
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/object:
    get:
      operationId: getObject
      tags: [deployments]
      summary: "Get an object"
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/objectId'
        - $ref: '#/components/parameters/objectCluster'
        - $ref: '#/components/parameters/objectCollection'
        - $ref: '#/components/parameters/callPartition'
        - $ref: '#/components/parameters/objectAsText'
      responses:
        '200':
          description: The object, in the same format as a line of an export.
          headers:
            X-Oprc-Cluster:
              description: The cluster that the object was read from. This cluster can also run the object's methods.
              schema: {type: string}
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Object'
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        default:
          $ref: '#/components/responses/Error'
    put:
      operationId: setEntry
      tags: [deployments]
      summary: "Change one entry of an object"
      description: >-
        Stores the body, byte for byte, as one entry of an existing object, and leaves the other entries alone. The status
        is 409 if the entry holds binary data or a CRDT map. The data grid has no conditional writes, so `X-Oprc-Preview`
        is compared with a read just before the write.
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/objectId'
        - $ref: '#/components/parameters/entry'
        - $ref: '#/components/parameters/objectCluster'
        - $ref: '#/components/parameters/objectCollection'
        - $ref: '#/components/parameters/callPartition'
        - $ref: '#/components/parameters/dryRun'
        - $ref: '#/components/parameters/preview'
      requestBody:
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
      responses:
        '200':
          description: The entry was written, or would be.
          content:
            application/json:
              schema:
                type: object
                properties:
                  before: {type: string, description: "The former value. Absent if the object had no such entry."}
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        '412':
          $ref: '#/components/responses/E412'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/export:
    post:
      operationId: exportObjects
      tags: [deployments]
      summary: "Export all objects of a deployment"
      description: >-
        An export changes nothing. It is not a consistent snapshot if clients write objects while it runs. If `cluster` excludes
        some data grids, a `Warning` header names them. Each node runs up to 4 concurrent exports and imports per deployment.
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/objectCluster'
        - $ref: '#/components/parameters/objectsPrefix'
      responses:
        '200':
          description: >-
            The export, as JSON Lines. The first line is `{"oprc_pm_export":1,"deployment":KEY,"collections":[NAME]}`. Each
            following line is an `Object`, and the last line is `{"count":N}`. The export is complete only if it ends with this
            count. If the export fails, the last line is `{"error":TEXT}` or the connection is closed. With `prefix`, the first line has
            that member too.
          content:
            application/x-ndjson:
              schema: {type: string, format: binary}
            application/octet-stream:
              schema: {type: string, format: binary}
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/backups:
    get:
      operationId: listObjectBackups
      tags: [deployments]
      summary: "List the backups of a deployment's objects"
      description: >-
        Lists the backups that were made in the caller's projects, also after the deployment was deleted or moved. Only an admin
        gets those of a deleted project. If one of two destinations fails, a `Warning` header says so. Without a destination, the
        status is 412.
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/backupCluster'
      responses:
        '200':
          description: "The backups, the newest first."
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/ObjectBackup'}
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        default:
          $ref: '#/components/responses/Error'
    post:
      operationId: backUpObjects
      tags: [deployments]
      summary: "Back up a deployment's objects now"
      description: >-
        Exports the objects to each destination, and reads the backup back. It counts as an export, and ends if the client
        disconnects. Without a destination, the status is 412.
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/backupCluster'
      responses:
        '200':
          description: >-
            JSON Lines. Each second, a line `{"objects":N}` counts the objects so far. The backup has succeeded only if the last
            line also has `backup`, which is an `ObjectBackup`. Otherwise that line has `error`, or the connection is closed. It
            has `warning` if an earlier backup was pinned.
          content:
            application/x-ndjson:
              schema: {type: string, format: binary}
            application/octet-stream:
              schema: {type: string, format: binary}
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/backups/{id}/export:
    post:
      operationId: exportObjectBackup
      tags: [deployments]
      summary: "Export the objects in a backup"
      description: >-
        The node checks the whole backup first, and refuses a damaged one with 409. It also refuses `latest` with 409 and the
        reason `ObjectBackupPinned` while it has under half as many objects as a pinned backup. A merge of changes can take
        minutes. With a header such as `Prefer: wait=10`, the answer comes after those seconds, with 409 and the reason `MergeRuns`.
        The merge goes on if you repeat the request within half a minute, at any node. The same holds for `restoreObjects`.
        A time within a site's outage gets 409 and the reason `Mistake`, and so does the id of a backup of another site than `cluster`.
      parameters:
        - $ref: '#/components/parameters/allow'
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/backupCluster'
        - $ref: '#/components/parameters/backupId'
      responses:
        '200':
          description: "The export, as `exportObjects` sends it. It is complete only if it ends with its count."
          headers:
            X-Oprc-Backup:
              $ref: '#/components/headers/Backup'
            Last-Modified:
              $ref: '#/components/headers/BackedUpAt'
          content:
            application/x-ndjson:
              schema: {type: string, format: binary}
            application/octet-stream:
              schema: {type: string, format: binary}
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/backups/{id}/dismiss:
    post:
      operationId: dismissLoss
      tags: [deployments]
      summary: "Close a loss without recovering its objects"
      description: The site's Warning ends, and the backup stays pinned. A dry run says which objects the site lacks. The status is 404 unless `id` is that of a backup with `loss`, and 409 while a recovery of the site runs.
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/backupCluster'
        - $ref: '#/components/parameters/backupId'
        - $ref: '#/components/parameters/dryRun'
        - $ref: '#/components/parameters/preview'
      responses:
        '200':
          description: "The backup."
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ObjectBackup'}
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        '412':
          $ref: '#/components/responses/E412'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/publications:
    get:
      operationId: listPublications
      tags: [deployments]
      summary: "List the publications of a deployment"
      description: Lists each publication with the sites that lack its present version, by the last report of each site.
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/publicationCluster'
      responses:
        '200':
          description: "The publications, sorted by name."
          content:
            application/json:
              schema: {type: array, items: {$ref: '#/components/schemas/PublicationStatus'}}
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/publications/{publication}:
    put:
      operationId: publishObjects
      tags: [deployments]
      summary: "Give a file of objects to each matching site"
      description: >-
        Checks the whole file, stores it at the destinations of backups, and answers. The leader then delivers it, also to sites that
        come or return later. The body has one `Object` per line, without triggers, and up to 64 MiB. The same objects change nothing,
        so it is safe to repeat the request. The status is 409 if the class has no volume, or if another publication has a common id
        and a common site. It is 412 if the nodes have no destination that takes the file.
        A file that looks wrong gets 400 and the reason `Mistake`, also in a dry run. So does a request without `selector` and
        `all_clusters`, while the kept selector leaves out former sites.
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/publicationName'
        - $ref: '#/components/parameters/publicationSelector'
        - $ref: '#/components/parameters/publicationAllClusters'
        - $ref: '#/components/parameters/publicationMaxChange'
        - $ref: '#/components/parameters/allow'
        - $ref: '#/components/parameters/dryRun'
      requestBody:
        required: true
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
      responses:
        '200':
          description: "The version, and how it differs from the former one."
          content:
            application/json:
              schema: {$ref: '#/components/schemas/PublishResult'}
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        default:
          $ref: '#/components/responses/Error'
    delete:
      operationId: removePublication
      tags: [deployments]
      summary: "Stop delivering a publication"
      description: Removes the publication, with its history and its files. Its objects stay at the sites.
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/publicationName'
      responses:
        '200':
          description: "The publication that was removed."
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Publication'}
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/publications/{publication}/undo:
    post:
      operationId: undoPublication
      tags: [deployments]
      summary: "Publish the objects of an earlier version again"
      description: >-
        Stores them as a new version, with null for each entry that later versions have added to them. The objects that only later
        versions had stay. So does the selector, unless the request has `selector` or `all_clusters`; while it leaves out former sites,
        that gets 400 and the reason `Mistake`. The status is 409 if no earlier version is kept, or if its file cannot be read.
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/publicationName'
        - $ref: '#/components/parameters/publicationToVersion'
        - $ref: '#/components/parameters/publicationSelector'
        - $ref: '#/components/parameters/publicationAllClusters'
        - $ref: '#/components/parameters/allow'
        - $ref: '#/components/parameters/dryRun'
        - $ref: '#/components/parameters/preview'
      responses:
        '200':
          description: "The new version, and how it differs from the present one. The last item of `history` has `returns_to`."
          content:
            application/json:
              schema: {$ref: '#/components/schemas/PublishResult'}
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        '412':
          $ref: '#/components/responses/E412'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/restores:
    get:
      operationId: listObjectRestores
      tags: [deployments]
      summary: "List the restores of a deployment's objects"
      description: Lists the newest restore in each cluster, also if it has ended.
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/restoreCluster'
      responses:
        '200':
          description: "The restores, sorted by cluster."
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/ObjectRestore'}
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        default:
          $ref: '#/components/responses/Error'
    post:
      operationId: restoreObjects
      tags: [deployments]
      summary: "Replace the objects on a volume with those of a backup"
      description: >-
        Stores the request and answers. The leader then fills a second claim while the class serves, moves the data grid there, and
        backs up the replaced objects. If that backup is being restored already, the answer is that restore. The status is 409 if the
        objects are in memory, the unit is changing, or another restore in the cluster has not ended. The cluster must be online.
        A dry run stores no merged backup, but the id in its answer can be restored.
        With `backup=lost`, the leader recovers the site's open losses instead, and changes no entry that the site has. If there is
        none, nothing is stored, and the answer has the step `Done` and no `id`.
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/restoreCluster'
        - $ref: '#/components/parameters/restoredBackup'
        - $ref: '#/components/parameters/dryRun'
        - $ref: '#/components/parameters/idempotencyKey'
        - $ref: '#/components/parameters/preview'
      responses:
        '200':
          description: "The restore. After a dry run it has no `id`, unless it runs already."
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ObjectRestore'}
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        '412':
          $ref: '#/components/responses/E412'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/restores/cancel:
    post:
      operationId: cancelObjectRestore
      tags: [deployments]
      summary: "Cancel a restore"
      description: >-
        Before the switch, the leader removes the new claim, and no object changes. After it the status is 409, unless the step `Saving`
        is stuck: the restore then ends as `Done`, and the replaced objects stay only on their claim.
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/restoreCluster'
      responses:
        '200':
          description: "The restore, with the step `Canceling` or `Canceled`."
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ObjectRestore'}
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/import:
    post:
      operationId: importObjects
      tags: [deployments]
      summary: "Import a batch of objects"
      description: >-
        Writes the objects and reads each one back to verify it. If any line is invalid, nothing is written. It is safe to
        repeat the request. Writing the objects may fire their triggers.


        The body has one `Object` per line, and up to 1,000 lines. Leave out the first and last lines of an export. Send about 1
        MiB per request, and send a larger object in a request of its own. The hard limit is 64 MiB of objects per request. For this
        limit, each entry and each trigger counts as 64 bytes plus the size of its key and value.
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/objectCluster'
        - $ref: '#/components/parameters/objectsOverwrite'
      requestBody:
        required: true
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
      responses:
        '200':
          description: The whole batch was processed. `failed` lists the objects that were not stored as they were sent.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ImportResult'
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        '413':
          $ref: '#/components/responses/E413'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/logs:
    get:
      operationId: getLogs
      tags: [deployments]
      summary: "Get the pod logs of a deployment"
      description: >-
        A response covers up to 20 pods, with up to 512 KiB per pod and 8 KiB per line. The caller needs the developer role.
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/logCluster'
        - $ref: '#/components/parameters/logDataGrid'
        - $ref: '#/components/parameters/logPrevious'
        - $ref: '#/components/parameters/logTail'
        - $ref: '#/components/parameters/logAfter'
      responses:
        '200':
          description: The log lines of each pod.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Logs'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/lift-windows:
    post:
      operationId: liftWindows
      tags: [deployments]
      summary: "Let a rollout change clusters outside their windows"
      description: >-
        Lets the present revision change clusters outside their windows, until its rollout ends. Frozen clusters stay as they
        are. It approves nothing, and lifts no pause. The answer is 503 until the leader has begun the rollout of the last change.
        For a member of a group, this acts on all members. It acts on all clusters, and refuses `?cluster=`.
      parameters:
        - $ref: '#/components/parameters/key'
      responses:
        '200':
          description: The `status` is `lifted`, or `unchanged` if no cluster is left to change, or the windows were lifted before.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Outcome'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        '412':
          $ref: '#/components/responses/E412'
        '503':
          $ref: '#/components/responses/E503'
        '504':
          $ref: '#/components/responses/E504'
        '507':
          $ref: '#/components/responses/E507'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/lose-objects:
    post:
      operationId: loseObjects
      tags: [deployments]
      summary: "Allow a change to delete objects"
      description: >-
        Allows the deployment's pending change to delete data grids together with the objects in them. The permission covers
        only the change that is planned now. A later change that would lose objects waits for permission again.
        It does not cover the other members of a group.
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/idempotencyKey'
      responses:
        '200':
          description: The change may proceed. If no change needs this permission, `status` is `unchanged`.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Outcome'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        '412':
          $ref: '#/components/responses/E412'
        '503':
          $ref: '#/components/responses/E503'
        '504':
          $ref: '#/components/responses/E504'
        '507':
          $ref: '#/components/responses/E507'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/events:
    get:
      operationId: listDeploymentEvents
      tags: [deployments]
      summary: "List the events of a deployment"
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/eventsOfType'
        - $ref: '#/components/parameters/eventReason'
        - $ref: '#/components/parameters/eventText'
        - $ref: '#/components/parameters/eventBy'
        - $ref: '#/components/parameters/eventSince'
        - $ref: '#/components/parameters/eventBefore'
        - $ref: '#/components/parameters/eventLimit'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The most recent matching events, sorted oldest first.
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/Event'
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/tree:
    get:
      operationId: getDeploymentTree
      tags: [deployments]
      summary: "Get the resource tree of a deployment"
      description: >-
        Returns the deployment, all its clusters, its units and the parts of each unit. The tree shows the states that the
        control plane has recorded.
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/replicas'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The tree, with the deployment as its root.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ResourceNode'
        '404':
          $ref: '#/components/responses/E404'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/units:
    get:
      operationId: listUnits
      tags: [deployments]
      summary: "List the units of a deployment"
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The units.
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/UnitStatus'
        '404':
          $ref: '#/components/responses/E404'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/units:
    get:
      operationId: listAllUnits
      tags: [deployments]
      summary: "List the units of all deployments"
      description: The list is in the order of the deployments' keys, and has no pages.
      parameters:
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The units.
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/UnitStatus'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/units/{id}:
    delete:
      operationId: endUnit
      tags: [deployments]
      summary: "Delete a held unit"
      description: >-
        A held unit is one that the legacy package manager replaced with another unit but left running. Only held units can be
        deleted this way. For any other unit, the response is 409.
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/id'
      responses:
        '204':
          description: The unit is being deleted.
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/cluster-mappings:
    get:
      operationId: getClusterMappings
      tags: [deployments]
      summary: "Get the ID of a deployment in each CRM"
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: >-
            The IDs that the CRMs use for the deployment, by cluster. The maps are empty if the deployment does not exist.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Mappings'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/env-mappings:
    get:
      operationId: getEnvMappings
      tags: [deployments]
      summary: "Get the ID of a deployment in each CRM (alias)"
      description: This is an alias of `GET /api/v1/deployments/{key}/cluster-mappings`.
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: >-
            The IDs that the CRMs use for the deployment, by cluster. The maps are empty if the deployment does not exist.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Mappings'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/classes:
    get:
      operationId: listClasses
      tags: [catalogue]
      summary: "List the classes of all packages"
      parameters:
        - $ref: '#/components/parameters/filter'
        - $ref: '#/components/parameters/packageName'
        - $ref: '#/components/parameters/ofPackage'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The matching classes. Each key has the form `PACKAGE.CLASS`.
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/Class'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/functions:
    get:
      operationId: listFunctions
      tags: [catalogue]
      summary: "List the functions of all packages"
      parameters:
        - $ref: '#/components/parameters/filter'
        - $ref: '#/components/parameters/packageName'
        - $ref: '#/components/parameters/ofPackage'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The matching functions.
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/Function'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployment-records:
    get:
      operationId: listRecords
      tags: [records]
      summary: "List deployment records"
      description: A deployment record is a CRM's own report of a unit. The node queries the CRMs in parallel. The records are in the order of their clusters, so with `limit` it queries only as many clusters as it needs for the page.
      parameters:
        - $ref: '#/components/parameters/recordCluster'
        - $ref: '#/components/parameters/packageName'
        - $ref: '#/components/parameters/ofPackage'
        - $ref: '#/components/parameters/classKey'
        - $ref: '#/components/parameters/environment'
        - $ref: '#/components/parameters/recordStatus'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/offset'
      responses:
        '200':
          description: The matching records from the CRMs that responded.
          headers:
            X-Oprc-Failed-Clusters:
              description: >-
                The clusters whose CRM did not respond, as up to 100 comma-separated `name=class` pairs, where `class` is the
                kind of failure. The header is absent if all CRMs responded.
              schema: {type: string}
            X-Oprc-Failed-Count:
              description: The number of clusters whose CRM did not respond.
              schema: {type: integer}
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/DeploymentRecord'
        '400':
          $ref: '#/components/responses/E400'
        '502':
          $ref: '#/components/responses/E502'
        '503':
          $ref: '#/components/responses/E503'
        '504':
          $ref: '#/components/responses/E504'
        '507':
          $ref: '#/components/responses/E507'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployment-records/{id}:
    get:
      operationId: getRecord
      tags: [records]
      summary: "Get a deployment record"
      description: >-
        Returns the record of a unit from whichever cluster has it. `id` is the ID of the unit or the key of a deployment. A
        deployment key selects the newest unit of that deployment.
      parameters:
        - $ref: '#/components/parameters/id'
        - $ref: '#/components/parameters/env'
        - $ref: '#/components/parameters/recordCluster'
      responses:
        '200':
          description: The record.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/DeploymentRecord'
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '502':
          $ref: '#/components/responses/E502'
        '503':
          $ref: '#/components/responses/E503'
        '504':
          $ref: '#/components/responses/E504'
        '507':
          $ref: '#/components/responses/E507'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/class-runtimes:
    get:
      operationId: listClassRuntimes
      tags: [records]
      summary: "List deployment records (alias)"
      description: >-
        This works like `GET /api/v1/deployment-records`, except that an unknown cluster gives an empty list instead of an
        error.
      parameters:
        - $ref: '#/components/parameters/recordCluster'
        - $ref: '#/components/parameters/packageName'
        - $ref: '#/components/parameters/ofPackage'
        - $ref: '#/components/parameters/classKey'
        - $ref: '#/components/parameters/environment'
        - $ref: '#/components/parameters/recordStatus'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/offset'
      responses:
        '200':
          description: The matching records from the CRMs that responded.
          headers:
            X-Oprc-Failed-Clusters:
              description: >-
                The clusters whose CRM did not respond, as up to 100 comma-separated `name=class` pairs, where `class` is the
                kind of failure. The header is absent if all CRMs responded.
              schema: {type: string}
            X-Oprc-Failed-Count:
              description: The number of clusters whose CRM did not respond.
              schema: {type: integer}
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/DeploymentRecord'
        '400':
          $ref: '#/components/responses/E400'
        '502':
          $ref: '#/components/responses/E502'
        '503':
          $ref: '#/components/responses/E503'
        '504':
          $ref: '#/components/responses/E504'
        '507':
          $ref: '#/components/responses/E507'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/class-runtimes/{id}:
    get:
      operationId: getClassRuntime
      tags: [records]
      summary: "Get a deployment record (alias)"
      description: This is an alias of `GET /api/v1/deployment-records/{id}`.
      parameters:
        - $ref: '#/components/parameters/id'
        - $ref: '#/components/parameters/env'
        - $ref: '#/components/parameters/recordCluster'
      responses:
        '200':
          description: The record.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/DeploymentRecord'
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '502':
          $ref: '#/components/responses/E502'
        '503':
          $ref: '#/components/responses/E503'
        '504':
          $ref: '#/components/responses/E504'
        '507':
          $ref: '#/components/responses/E507'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployment-status/{id}:
    get:
      operationId: getDeploymentStatus
      tags: [records]
      summary: "Get the status of a deployment or unit"
      description: >-
        For a deployment, pass its key as `id`. The response has the status that the control plane has recorded.


        For a unit, pass one of three things: the unit's own ID, the ID that its CRM gave it, or the deployment's key (with `cluster`). The response has
        the status that the unit's CRM reports.
      parameters:
        - $ref: '#/components/parameters/id'
        - $ref: '#/components/parameters/env'
        - $ref: '#/components/parameters/recordCluster'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The status of the deployment or unit.
          content:
            application/json:
              example:
                {id: greeter-srybetkncwu5cqd2, status: Running, phase: RUNNING, message: Available, last_updated: "2027-01-05T18:37:07Z"}
              schema:
                $ref: '#/components/schemas/DeploymentStatus'
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '502':
          $ref: '#/components/responses/E502'
        '503':
          $ref: '#/components/responses/E503'
        '504':
          $ref: '#/components/responses/E504'
        '507':
          $ref: '#/components/responses/E507'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/topology:
    get:
      operationId: getTopology
      tags: [records]
      summary: "Get the topology graph"
      parameters:
        - $ref: '#/components/parameters/source'
        - $ref: '#/components/parameters/recordCluster'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: A graph that shows what is deployed in which cluster.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Topology'
        '400':
          $ref: '#/components/responses/E400'
        '502':
          $ref: '#/components/responses/E502'
        '503':
          $ref: '#/components/responses/E503'
        '504':
          $ref: '#/components/responses/E504'
        '507':
          $ref: '#/components/responses/E507'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/events:
    get:
      operationId: listEvents
      tags: [events]
      summary: "List events"
      parameters:
        - $ref: '#/components/parameters/eventsOfKind'
        - $ref: '#/components/parameters/eventName'
        - $ref: '#/components/parameters/eventCluster'
        - $ref: '#/components/parameters/eventsOfType'
        - $ref: '#/components/parameters/eventReason'
        - $ref: '#/components/parameters/eventText'
        - $ref: '#/components/parameters/eventBy'
        - $ref: '#/components/parameters/eventSince'
        - $ref: '#/components/parameters/eventBefore'
        - $ref: '#/components/parameters/eventLimit'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The most recent matching events, sorted oldest first.
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/Event'
        '400':
          $ref: '#/components/responses/E400'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/clusters:
    get:
      operationId: listClusters
      tags: [clusters]
      summary: "List clusters"
      description: The node reports the last known health of each cluster. It contacts the CRMs only if `refresh` is true.
      parameters:
        - $ref: '#/components/parameters/refresh'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The clusters and their health.
          headers:
            X-Oprc-Last-Contact-Ms:
              description: >-
                The milliseconds since this node last heard from the leader. The value is 0 on the leader, and -1 if the node
                has never heard from a leader.
              schema: {type: integer}
            X-Oprc-Failed-Clusters:
              description: >-
                The clusters whose CRM did not respond, as up to 100 comma-separated `name=class` pairs, where `class` is the
                kind of failure. The header is absent if all CRMs responded.
              schema: {type: string}
            X-Oprc-Failed-Count:
              description: The number of clusters whose CRM did not respond.
              schema: {type: integer}
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/ClusterInfo'
        '400':
          $ref: '#/components/responses/E400'
        default:
          $ref: '#/components/responses/Error'
    post:
      operationId: createCluster
      tags: [clusters]
      summary: "Add a cluster"
      parameters:
        - $ref: '#/components/parameters/strict'
        - $ref: '#/components/parameters/allow'
        - $ref: '#/components/parameters/idempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            example:
              {name: edge-1, base_url: "http://crm.edge-1:8088", labels: {region: north}}
            schema:
              $ref: '#/components/schemas/Cluster'
      responses:
        '201':
          description: The cluster was added.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Outcome'
        '400':
          $ref: '#/components/responses/E400'
        '409':
          $ref: '#/components/responses/E409'
        '413':
          $ref: '#/components/responses/E413'
        '415':
          $ref: '#/components/responses/E415'
        '503':
          $ref: '#/components/responses/E503'
        '504':
          $ref: '#/components/responses/E504'
        '507':
          $ref: '#/components/responses/E507'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/clusters/{name}:
    get:
      operationId: getCluster
      tags: [clusters]
      summary: "Get a cluster"
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/refresh'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The cluster and its health.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Cluster'
        '404':
          $ref: '#/components/responses/E404'
        '502':
          $ref: '#/components/responses/E502'
        '503':
          $ref: '#/components/responses/E503'
        '504':
          $ref: '#/components/responses/E504'
        '507':
          $ref: '#/components/responses/E507'
        default:
          $ref: '#/components/responses/Error'
    put:
      operationId: putCluster
      tags: [clusters]
      summary: "Add or replace a cluster"
      description: If the cluster is managed by the nodes' configuration, only `cordoned`, `draining`, `protected` and `window` can be changed.
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/strict'
        - $ref: '#/components/parameters/allow'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/ifAbsent'
        - $ref: '#/components/parameters/idempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Cluster'
      responses:
        '200':
          description: The existing cluster was replaced or is unchanged.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Outcome'
        '201':
          description: The cluster was added.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Outcome'
        '400':
          $ref: '#/components/responses/E400'
        '409':
          $ref: '#/components/responses/E409'
        '412':
          $ref: '#/components/responses/E412'
        '413':
          $ref: '#/components/responses/E413'
        '415':
          $ref: '#/components/responses/E415'
        '503':
          $ref: '#/components/responses/E503'
        '504':
          $ref: '#/components/responses/E504'
        '507':
          $ref: '#/components/responses/E507'
        default:
          $ref: '#/components/responses/Error'
    delete:
      operationId: deleteCluster
      tags: [clusters]
      summary: "Remove a cluster"
      description: >-
        Unless `force` is true, the request is refused if units are recorded in the cluster or if a deployment names it in
        `target_envs`.
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/forceCluster'
        - $ref: '#/components/parameters/dryRunDelete'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/idempotencyKey'
        - $ref: '#/components/parameters/preview'
      responses:
        '200':
          description: >-
            The cluster was removed, but it will be added again because this node's configuration still lists it. For a dry run,
            the body shows what would happen.
          content:
            application/json:
              schema:
                oneOf:
                  - $ref: '#/components/schemas/Outcome'
                  - $ref: '#/components/schemas/DeletionPlan'
        '204':
          description: The cluster was removed.
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        '412':
          $ref: '#/components/responses/E412'
        '503':
          $ref: '#/components/responses/E503'
        '504':
          $ref: '#/components/responses/E504'
        '507':
          $ref: '#/components/responses/E507'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/clusters/{name}/cordon:
    post:
      operationId: cordonCluster
      tags: [clusters]
      summary: "Cordon a cluster"
      description: The control plane places no new deployments in a cordoned cluster.
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/idempotencyKey'
      responses:
        '200':
          description: The cluster is cordoned.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Outcome'
        '404':
          $ref: '#/components/responses/E404'
        '412':
          $ref: '#/components/responses/E412'
        '503':
          $ref: '#/components/responses/E503'
        '504':
          $ref: '#/components/responses/E504'
        '507':
          $ref: '#/components/responses/E507'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/clusters/{name}/uncordon:
    post:
      operationId: uncordonCluster
      tags: [clusters]
      summary: "Uncordon a cluster"
      description: Lifts a cordon or stops a drain.
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/idempotencyKey'
      responses:
        '200':
          description: The cluster is neither cordoned nor draining.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Outcome'
        '404':
          $ref: '#/components/responses/E404'
        '412':
          $ref: '#/components/responses/E412'
        '503':
          $ref: '#/components/responses/E503'
        '504':
          $ref: '#/components/responses/E504'
        '507':
          $ref: '#/components/responses/E507'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/clusters/{name}/protect:
    post:
      operationId: protectCluster
      tags: [clusters]
      summary: "Protect a cluster"
      description: Only protected deployments are placed in a protected cluster. The answer is 409 while other deployments have units there.
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/idempotencyKey'
      responses:
        '200':
          description: The cluster is protected.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Outcome'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        '412':
          $ref: '#/components/responses/E412'
        '503':
          $ref: '#/components/responses/E503'
        '504':
          $ref: '#/components/responses/E504'
        '507':
          $ref: '#/components/responses/E507'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/clusters/{name}/unprotect:
    post:
      operationId: unprotectCluster
      tags: [clusters]
      summary: "End the protection of a cluster"
      description: Any deployment may be placed in the cluster again.
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/idempotencyKey'
      responses:
        '200':
          description: The cluster is not protected.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Outcome'
        '404':
          $ref: '#/components/responses/E404'
        '412':
          $ref: '#/components/responses/E412'
        '503':
          $ref: '#/components/responses/E503'
        '504':
          $ref: '#/components/responses/E504'
        '507':
          $ref: '#/components/responses/E507'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/clusters/{name}/drain:
    post:
      operationId: drainCluster
      tags: [clusters]
      summary: "Drain a cluster"
      description: Moves the deployments in this cluster to other clusters.
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/dryRun'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/idempotencyKey'
        - $ref: '#/components/parameters/preview'
      responses:
        '200':
          description: The cluster is draining. For a dry run, the body shows which deployments would move.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                oneOf:
                  - $ref: '#/components/schemas/Outcome'
                  - $ref: '#/components/schemas/DrainPlan'
        '404':
          $ref: '#/components/responses/E404'
        '412':
          $ref: '#/components/responses/E412'
        '503':
          $ref: '#/components/responses/E503'
        '504':
          $ref: '#/components/responses/E504'
        '507':
          $ref: '#/components/responses/E507'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/clusters/{name}/agent:
    post:
      operationId: joinCluster
      tags: [clusters]
      summary: "Issue a token for a cluster's agent"
      description: >-
        Registers the cluster if it is new. Its present token or direct connection stays until an agent connects with the new
        token.
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/dryRun'
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                namespace: {type: string, description: "The namespace of the CRM. It is required unless the registered cluster has one."}
                labels: {type: object, additionalProperties: {type: string}, description: "Labels to add to the cluster."}
                environments: {type: array, items: {type: string}, description: "Environments to add to the cluster."}
                window: {type: string, description: "The cluster's new `window`. If it is absent, or the cluster is frozen, the present one stays."}
                protected: {type: boolean, description: "Protects the cluster. Without it, the cluster stays as it is, and a new one is protected if all other clusters of one of its environments are."}
                replace: {type: boolean, description: "Admits the agent although the cluster's units run in another namespace or Kubernetes."}
                restore: {type: boolean, description: "With `replace`: recovers the losses of each class on a volume, before the site gets its publications. It is true if absent, except after a revocation, when it must be given."}
                kubectl: {type: boolean, description: "Opens the route to the site's Kubernetes, once its agent is a cluster-admin. From then on, only an admin may join the site."}
      responses:
        '200':
          description: The settings for the agent.
          content:
            application/json:
              schema:
                type: object
                required: [namespace]
                properties:
                  token: {type: string, description: "The site's token. It is shown only once, and opens only this cluster's tunnel. A dry run has none."}
                  namespace: {type: string}
                  url: {type: string, description: "The setting `agents.url`, or else `server.public_url`."}
                  image: {type: string, description: "The setting `agents.image`."}
                  authorities: {type: string, description: "The certificates that the agent should trust, in PEM form."}
                  ends_waiting_token: {type: boolean, description: "True if this join ends the token of an earlier one, with which no agent has connected."}
                  keeps_freeze: {type: boolean, description: "True if the cluster stays frozen, although the request has another `window`."}
                  restores:
                    type: array
                    description: "With `restore`: what each class on a volume would get."
                    items:
                      type: object
                      required: [deployment]
                      properties:
                        deployment: {type: string, description: "The key of the deployment."}
                        until: {type: string, format: date-time, description: "How far its backups and changes reach. It is absent if the class starts empty."}
                  has_consented: {type: boolean, description: "True if the site has consented to kubectl."}
                  effects:
                    $ref: '#/components/schemas/ClusterEffects'
        default:
          $ref: '#/components/responses/Error'
    delete:
      operationId: revokeAgent
      tags: [clusters]
      summary: "Revoke the token of a cluster's agent"
      description: The agent is disconnected within 10 seconds. The cluster's units keep running.
      parameters:
        - $ref: '#/components/parameters/name'
      responses:
        '204':
          description: The cluster has no valid token.
        default:
          $ref: '#/components/responses/Error'
  /api/v1/clusters/{name}/agent/upgrade:
    post:
      operationId: upgradeAgent
      tags: [clusters]
      summary: "Take the next step of an agent's upgrade"
      description: >-
        Repeat the request every few seconds until `state` is `done` or `failed`, also while the site does not answer. If no
        request confirms the new agent within ten minutes, the site goes back to its former one.
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/dryRun'
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                image: {type: string, description: "An image of oprc-pm. The default is the setting `agents.image`, and any other needs an admin."}
      responses:
        '200':
          description: How far the upgrade is.
          content:
            application/json:
              schema:
                type: object
                required: [state, image]
                properties:
                  state: {type: string, enum: [due, proving, switched, done, failed], description: "A dry run answers `due` or `done`. After `failed`, the site has its former agent, and the next request begins again."}
                  image: {type: string}
                  former: {type: string, description: "The agent's last confirmed image before this step."}
                  message: {type: string, description: "What the upgrade waits for, or why it has failed."}
                  log: {type: array, items: {type: string}, description: "The end of the failed container's log."}
                  lacks_priority: {type: boolean, description: "True if the kubelet would evict the agent when the disk fills."}
        default:
          $ref: '#/components/responses/Error'
  /api/v1/clusters/{name}/kubernetes/{path}:
    get:
      operationId: getFromKubernetes
      tags: [clusters]
      summary: "Read from a site's Kubernetes"
      description: >-
        This path is for kubectl and Helm; see `oprc-pm clusters kubeconfig`. All of its methods need `auth.mode: enforce`, HTTPS,
        the bearer token of an admin of all projects, and the site's consent. Query and body pass unchanged, and a request
        may switch to WebSocket or SPDY.
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/kubernetesPath'
      responses:
        '200':
          $ref: '#/components/responses/Kubernetes'
        default:
          $ref: '#/components/responses/KubernetesStatus'
    post:
      operationId: postToKubernetes
      tags: [clusters]
      summary: "Create an object in a site's Kubernetes"
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/kubernetesPath'
      requestBody:
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
      responses:
        '200':
          $ref: '#/components/responses/Kubernetes'
        default:
          $ref: '#/components/responses/KubernetesStatus'
    put:
      operationId: putToKubernetes
      tags: [clusters]
      summary: "Replace an object in a site's Kubernetes"
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/kubernetesPath'
      requestBody:
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
      responses:
        '200':
          $ref: '#/components/responses/Kubernetes'
        default:
          $ref: '#/components/responses/KubernetesStatus'
    patch:
      operationId: patchAtKubernetes
      tags: [clusters]
      summary: "Change an object in a site's Kubernetes"
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/kubernetesPath'
      requestBody:
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
      responses:
        '200':
          $ref: '#/components/responses/Kubernetes'
        default:
          $ref: '#/components/responses/KubernetesStatus'
    delete:
      operationId: deleteAtKubernetes
      tags: [clusters]
      summary: "Delete from a site's Kubernetes"
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/kubernetesPath'
      responses:
        '200':
          $ref: '#/components/responses/Kubernetes'
        default:
          $ref: '#/components/responses/KubernetesStatus'
  /api/v1/tunnel:
    get:
      operationId: openTunnel
      tags: [clusters]
      summary: "Open the tunnel of an agent"
      description: >-
        This WebSocket is only for `oprc-pm agent`, and for nodes that share an etcd. An agent must send its site's token, whatever
        `auth.mode` is. Access tokens are refused.
      responses:
        '101':
          description: The connection is the tunnel now.
        default:
          $ref: '#/components/responses/Error'
  /api/v1/clusters/{name}/units:
    get:
      operationId: listClusterUnits
      tags: [clusters]
      summary: "List the units in a cluster"
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The units of all deployments in the cluster.
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/UnitStatus'
        '404':
          $ref: '#/components/responses/E404'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/clusters/{name}/events:
    get:
      operationId: listClusterEvents
      tags: [clusters]
      summary: "List the events of a cluster"
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/eventsOfType'
        - $ref: '#/components/parameters/eventReason'
        - $ref: '#/components/parameters/eventText'
        - $ref: '#/components/parameters/eventBy'
        - $ref: '#/components/parameters/eventSince'
        - $ref: '#/components/parameters/eventBefore'
        - $ref: '#/components/parameters/eventLimit'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The most recent matching events, sorted oldest first.
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/Event'
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/clusters/{name}/health:
    get:
      operationId: getClusterHealth
      tags: [clusters]
      summary: "Get the health of a cluster"
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/refresh'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The health of the cluster.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ClusterHealth'
        '404':
          $ref: '#/components/responses/E404'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/envs:
    get:
      operationId: listEnvs
      tags: [clusters]
      summary: "List clusters (alias)"
      description: This is an alias of `GET /api/v1/clusters`.
      parameters:
        - $ref: '#/components/parameters/refresh'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The clusters and their health.
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/ClusterInfo'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/envs/health:
    get:
      operationId: listEnvHealth
      tags: [clusters]
      summary: "List the health of all clusters"
      parameters:
        - $ref: '#/components/parameters/refresh'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The health of each cluster.
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/ClusterHealth'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/envs/{name}/health:
    get:
      operationId: getEnvHealth
      tags: [clusters]
      summary: "Get the health of a cluster (alias)"
      description: This is an alias of `GET /api/v1/clusters/{name}/health`.
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/refresh'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The health of the cluster.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ClusterHealth'
        '404':
          $ref: '#/components/responses/E404'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/runtime-states:
    get:
      operationId: listRuntimeStates
      tags: [runtime states]
      summary: "List runtime states"
      parameters:
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/offset'
        - $ref: '#/components/parameters/cursor'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The runtime states.
          headers:
            Link:
              $ref: '#/components/headers/Link'
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/RuntimeState'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/runtime-states/{key}:
    get:
      operationId: getRuntimeState
      tags: [runtime states]
      summary: "Get a runtime state"
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/ifNoneMatch'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The runtime state.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/RuntimeState'
        '304':
          description: The document has not changed. Its ETag matches `If-None-Match`.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
        '404':
          $ref: '#/components/responses/E404'
        default:
          $ref: '#/components/responses/Error'
    put:
      operationId: putRuntimeState
      tags: [runtime states]
      summary: "Create or update a runtime state"
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/strict'
        - $ref: '#/components/parameters/allow'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/idempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/RuntimeState'
      responses:
        '200':
          description: The existing runtime state was updated or is unchanged.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Outcome'
        '201':
          description: The runtime state was created.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Outcome'
        '400':
          $ref: '#/components/responses/E400'
        '412':
          $ref: '#/components/responses/E412'
        '413':
          $ref: '#/components/responses/E413'
        '415':
          $ref: '#/components/responses/E415'
        '503':
          $ref: '#/components/responses/E503'
        '504':
          $ref: '#/components/responses/E504'
        '507':
          $ref: '#/components/responses/E507'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/apply:
    post:
      operationId: apply
      tags: [packages]
      summary: "Apply a manifest"
      description: >-
        Stores all documents in the request body, like `oprc-pm apply`. Clusters are stored first, then packages and
        deployments, then runtime states. Packages and deployments are stored in one atomic write. If they exceed 768 KiB in
        total, they are split into several writes. If some node still runs a release that does not support atomic writes, each
        document is stored separately. Storing clusters requires the operator role. The whole manifest is judged before the
        first write, and refused if it adds a mistake that `allow` does not name. An unchanged document is not written.


        The command line and GitOps send the content type `application/vnd.oprc-pm.batch` to this route. That format, and the
        answer to it, are internal, and may change in any release.


        To apply exactly what you previewed, send the `ETag` of a dry run in `If-Match`. The request is then refused if any of
        the documents has changed since the dry run.
      parameters:
        - $ref: '#/components/parameters/dryRunApply'
        - $ref: '#/components/parameters/asVersion'
        - $ref: '#/components/parameters/forcePackage'
        - $ref: '#/components/parameters/takeOver'
        - $ref: '#/components/parameters/strict'
        - $ref: '#/components/parameters/allow'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/idempotencyKey'
        - $ref: '#/components/parameters/preview'
      requestBody:
        required: true
        content:
          application/json:
            schema: {description: "One JSON document, an array of documents, or several documents one after another. With `Content-Type: application/yaml`, any number of YAML documents."}
      responses:
        '200':
          description: The result for each document. For a dry run, the body shows what would change.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Applied'
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        '412':
          $ref: '#/components/responses/E412'
        '413':
          $ref: '#/components/responses/E413'
        '415':
          $ref: '#/components/responses/E415'
        '503':
          $ref: '#/components/responses/E503'
        '504':
          $ref: '#/components/responses/E504'
        '507':
          $ref: '#/components/responses/E507'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/rehearse:
    post:
      operationId: rehearse
      tags: [packages]
      summary: "Rehearse a change or the loss of a cluster"
      description: >-
        Applies the manifest to a simulated copy of the platform, like `oprc-pm rehearse`. With `lose`, it then simulates the
        loss of that cluster. Nothing is stored. Each node runs one rehearsal at a time.
      parameters:
        - $ref: '#/components/parameters/lose'
        - $ref: '#/components/parameters/forcePackage'
        - $ref: '#/components/parameters/takeOver'
        - $ref: '#/components/parameters/strict'
        - $ref: '#/components/parameters/allow'
      requestBody:
        required: false
        content:
          application/json:
            schema: {description: "One JSON document, an array of documents, or several documents one after another. With `Content-Type: application/yaml`, any number of YAML documents."}
      responses:
        '200':
          description: >-
            The report of the rehearsal. If the rehearsal fails after it has started, the status is still 200 and the body has
            an `error` field.
          content:
            application/json:
              schema:
                oneOf:
                  - $ref: '#/components/schemas/Rehearsal'
                  - $ref: '#/components/schemas/Error'
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        '413':
          $ref: '#/components/responses/E413'
        '415':
          $ref: '#/components/responses/E415'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/watch:
    get:
      operationId: watch
      tags: [changes]
      summary: "Watch for changes"
      description: Streams changes in the order of their log index. Use `since` or `Last-Event-ID` to start after a given index.
      parameters:
        - $ref: '#/components/parameters/since'
        - $ref: '#/components/parameters/lastEventID'
        - $ref: '#/components/parameters/kind'
        - $ref: '#/components/parameters/viewList'
        - $ref: '#/components/parameters/unitsOf'
      responses:
        '200':
          description: A stream of server-sent events.
          content:
            text/event-stream:
              schema:
                type: string
        '400':
          $ref: '#/components/responses/E400'
        '410':
          $ref: '#/components/responses/E410'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/summary:
    get:
      operationId: getSummary
      tags: [node]
      summary: "Get a summary of the platform"
      description: Reports whether failover is suspended and how old the newest backup is.
      parameters:
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The summary.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/PlatformSummary'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/trends:
    get:
      operationId: getTrends
      tags: [node]
      summary: "Get statistics for the last hour"
      description: >-
        The statistics are aggregated over all nodes. Each node keeps its statistics in memory and loses them when it restarts.
        If the nodes share an etcd, the statistics cover only the node that handles the request.
      responses:
        '200':
          description: The statistics for each minute.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Trends'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/session:
    get:
      operationId: getSession
      tags: [node]
      summary: "Get the caller's identity and permissions"
      responses:
        '200':
          description: The caller's identity and role, and the kinds of change that the caller may not make.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Session'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/members:
    get:
      operationId: listMembers
      tags: [node]
      summary: "List the nodes of the control plane"
      responses:
        '200':
          description: The nodes.
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/Member'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/cluster/health:
    get:
      operationId: getControlPlaneHealth
      tags: [node]
      summary: "Get the health of the control plane"
      description: Reports the leader's view of which nodes are healthy and how many nodes can fail before writes stop. Without a leader, it reports what this node knows, with `healthy` false. Over etcd it lists the running nodes, of which none votes.
      responses:
        '200':
          description: The health of the control plane.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ControlPlaneHealth'
        '412':
          $ref: '#/components/responses/E412'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/cluster/leave:
    post:
      operationId: leaveControlPlane
      tags: [node]
      summary: "Remove this node from the control plane"
      description: >-
        The node responds and then stops. To bring it back, start it again and call `joinControlPlane` on it. A node that left
        with `until_start` rejoins by itself when it starts.
      parameters:
        - $ref: '#/components/parameters/forceMember'
        - $ref: '#/components/parameters/untilStart'
      responses:
        '200':
          description: The node is leaving.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ServerOutcome'
        '400':
          $ref: '#/components/responses/E400'
        '412':
          $ref: '#/components/responses/E412'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/cluster/snapshot:
    get:
      operationId: saveSnapshot
      tags: [node]
      summary: "Download a backup"
      parameters:
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: A backup of the whole state, as a stream. The file ends with a checksum.
          headers:
            X-Oprc-Index:
              description: The log index of the state in the backup.
              schema: {type: integer}
            X-Oprc-Digest:
              description: The digest of all key-value pairs in the backup.
              schema: {type: string}
            X-Oprc-Content-Digest:
              description: >-
                The digest of the backup without the data that is specific to this control plane. It stays the same after a
                restore.
              schema: {type: string}
          content:
            application/vnd.oprc.backup:
              schema: {type: string, format: binary}
            application/octet-stream:
              schema: {type: string, format: binary}
        '400':
          $ref: '#/components/responses/E400'
        '412':
          $ref: '#/components/responses/E412'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
    post:
      operationId: restoreSnapshot
      tags: [node]
      summary: "Restore a backup"
      description: Replaces the whole state with the state in the backup. The restore is atomic.
      parameters:
        - $ref: '#/components/parameters/forceRestore'
      requestBody:
        required: true
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
      responses:
        '200':
          description: The backup was restored.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/RestoreOutcome'
        '400':
          $ref: '#/components/responses/E400'
        '409':
          $ref: '#/components/responses/E409'
        '412':
          $ref: '#/components/responses/E412'
        '413':
          $ref: '#/components/responses/E413'
        '503':
          $ref: '#/components/responses/E503'
        '504':
          $ref: '#/components/responses/E504'
        '507':
          $ref: '#/components/responses/E507'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/cluster/snapshots:
    get:
      operationId: listSnapshots
      tags: [node]
      summary: "List scheduled backups"
      responses:
        '200':
          description: The stored backups, newest first.
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/StoredBackup'
        '412':
          $ref: '#/components/responses/E412'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/cluster/snapshots/run:
    post:
      operationId: runSnapshot
      tags: [node]
      summary: "Create a backup now"
      description: Writes a backup to the same destinations as the scheduled backups.
      responses:
        '200':
          description: The backups that were written.
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/StoredBackup'
        '412':
          $ref: '#/components/responses/E412'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/cluster/members/{name}/remove:
    post:
      operationId: removeMember
      tags: [node]
      summary: "Remove a node from the control plane"
      description: Specify the node by its name or ID. If the node is running, it stops.
      parameters:
        - $ref: '#/components/parameters/serverName'
        - $ref: '#/components/parameters/forceMember'
      responses:
        '200':
          description: The node was removed.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ServerOutcome'
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        '412':
          $ref: '#/components/responses/E412'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/cluster/transfer-leader:
    post:
      operationId: transferLeader
      tags: [node]
      summary: "Transfer leadership to another node"
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/TransferLeader'
      responses:
        '200':
          description: Leadership was transferred.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ServerOutcome'
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        '412':
          $ref: '#/components/responses/E412'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/cluster/compact:
    post:
      operationId: compactNode
      tags: [node]
      summary: "Compact the files of this node"
      description: >-
        The node takes a snapshot, so that old log entries can be deleted. It then rewrites its state file without the free
        pages.
      responses:
        '200':
          description: The result of the compaction.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Compaction'
        '409':
          $ref: '#/components/responses/E409'
        '412':
          $ref: '#/components/responses/E412'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/cluster/prune-modules:
    post:
      operationId: pruneModules
      tags: [node]
      summary: "Remove a node's unused modules"
      description: "Removes the modules that no package, deployment, revision or script names, and that no client has uploaded or asked about for a day. The node needs a leader, so that it sees all documents."
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                node: {type: string, description: "The name or ID of the node. The default is the node that handles the request."}
                dry_run: {type: boolean, description: "If true, the node only reports what it would remove.", default: false}
      responses:
        '200':
          description: The modules that the node has removed, or would remove.
          content:
            application/json:
              schema:
                type: object
                required: [node, modules, bytes, spared]
                properties:
                  node: {type: string}
                  modules: {type: array, items: {type: string}, description: "The IDs of the modules."}
                  bytes: {type: integer, description: "Their total size."}
                  spared: {type: integer, description: "How many other modules nothing names, but that are not a day old yet."}
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '412':
          $ref: '#/components/responses/E412'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/cluster/log-level:
    post:
      operationId: setLogLevel
      tags: [node]
      summary: "Change a node's log level temporarily"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [level]
              properties:
                level: {type: string, enum: [debug, info, warn, error, default], description: "The new log level. `default` restores the configured level immediately."}
                for: {type: string, description: "How long the new level lasts before the configured level is restored. The maximum is 24h.", default: 10m}
                node: {type: string, description: "The name or ID of the node. The default is the node that handles the request."}
      responses:
        '200':
          description: The log level that is now in effect.
          content:
            application/json:
              schema:
                type: object
                required: [node, level]
                properties:
                  node: {type: string}
                  level: {type: string}
                  until: {type: string, format: date-time, description: "When the configured level will be restored. The field is absent if that level is already in effect."}
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '412':
          $ref: '#/components/responses/E412'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/cluster/profiles/{kind}:
    get:
      operationId: getProfile
      tags: [node]
      summary: "Download a profile of a node"
      description: A node records one profile at a time.
      parameters:
        - $ref: '#/components/parameters/profileKind'
        - $ref: '#/components/parameters/lookedSeconds'
        - $ref: '#/components/parameters/lookedNode'
      responses:
        '200':
          description: The profile, in pprof format.
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        '412':
          $ref: '#/components/responses/E412'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/cluster/report:
    get:
      operationId: getReport
      tags: [node]
      summary: "Download a node's diagnostics"
      parameters:
        - $ref: '#/components/parameters/lookedSeconds'
        - $ref: '#/components/parameters/lookedNode'
      responses:
        '200':
          description: >-
            A tar archive with the node's settings (secrets are masked), status, metrics, profiles and log lines, and
            information about its machine.
          content:
            application/x-tar:
              schema: {type: string, format: binary}
            application/octet-stream:
              schema: {type: string, format: binary}
        '400':
          $ref: '#/components/responses/E400'
        '404':
          $ref: '#/components/responses/E404'
        '412':
          $ref: '#/components/responses/E412'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/cluster/join:
    post:
      operationId: joinControlPlane
      tags: [node]
      summary: "Join this node to other nodes"
      description: Makes this node contact other nodes at their gossip addresses.
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/JoinAddrs'
      responses:
        '200':
          description: The node has made contact.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ServerOutcome'
        '400':
          $ref: '#/components/responses/E400'
        '412':
          $ref: '#/components/responses/E412'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
  /health:
    get:
      operationId: health
      tags: [node]
      summary: "Check the health of this node"
      description: >-
        A node is healthy if it knows a leader and has caught up with it. The health of the CRMs does not affect the result.
      responses:
        '200':
          description: The node can serve requests.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Health'
        '503':
          description: The node is not ready to serve requests.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Health'
        default:
          $ref: '#/components/responses/Error'
  /livez:
    get:
      operationId: livez
      tags: [node]
      summary: "Check whether this node is alive"
      responses:
        '200':
          description: The process is running and responds.
          content:
            application/json:
              schema:
                type: object
                required: [status, node]
                properties:
                  status: {type: string, enum: [alive]}
                  node: {type: string}
        default:
          $ref: '#/components/responses/Error'
  /readyz:
    get:
      operationId: readyz
      tags: [node]
      summary: "Check whether this node is ready"
      responses:
        '200':
          description: The node is ready to receive requests.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Ready'
        '503':
          description: The node is not ready and should not receive requests.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Ready'
        default:
          $ref: '#/components/responses/Error'
  /metrics:
    get:
      operationId: metrics
      tags: [node]
      summary: "Get the metrics of this node"
      responses:
        '200':
          description: The metrics, in the Prometheus text format.
          content:
            text/plain:
              schema:
                type: string
        default:
          $ref: '#/components/responses/Error'
  /openapi.yaml:
    get:
      operationId: openapi
      tags: [node]
      summary: "Get the OpenAPI description"
      responses:
        '200':
          description: This document.
          content:
            application/yaml:
              schema: {description: "An OpenAPI document."}
            application/octet-stream:
              schema: {type: string, format: binary}
        default:
          $ref: '#/components/responses/Error'
  /schema.json:
    get:
      operationId: schema
      tags: [node]
      summary: "Get the JSON Schema for manifests"
      description: With this schema, an editor completes and checks the packages, deployments and clusters in a file for `oprc-pm apply`.
      responses:
        '200':
          description: The schema, in JSON Schema draft 7.
          content:
            application/schema+json:
              schema: {description: "A JSON Schema."}
        default:
          $ref: '#/components/responses/Error'
  /api/v1/artifacts:
    get:
      operationId: listArtifacts
      tags: [scripts]
      summary: "List WebAssembly modules"
      parameters:
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The modules that were built from scripts, and any other modules that are stored on this node.
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/Artifact'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/artifacts/{id}:
    get:
      operationId: getArtifact
      tags: [scripts]
      summary: "Download a WebAssembly module"
      description: >-
        The module is identified by its SHA-256 hash. This operation requires no token. A node that does not have the module
        fetches it from the other nodes. If the module is not found and one of those nodes did not respond, the response is 503
        instead of 404.
      parameters:
        - $ref: '#/components/parameters/module'
        - $ref: '#/components/parameters/here'
      responses:
        '200':
          description: The module.
          content:
            application/wasm:
              schema: {type: string, format: binary}
            application/octet-stream:
              schema: {type: string, format: binary}
        '206':
          description: The end of the module, if the request has a `Range` that reaches to its end.
          content:
            application/wasm:
              schema: {type: string, format: binary}
            application/octet-stream:
              schema: {type: string, format: binary}
        default:
          $ref: '#/components/responses/Error'
    put:
      operationId: putArtifact
      tags: [scripts]
      summary: "Upload a WebAssembly module"
      description: >-
        Stores a module that was built elsewhere. The module can be up to 64 MiB. If there is no space for it, the request is
        refused with 507.
      parameters:
        - $ref: '#/components/parameters/module'
      requestBody:
        required: true
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
      responses:
        '200':
          description: A majority of the nodes has stored the module.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Artifact'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/artifacts/{id}/status:
    get:
      operationId: getArtifactStatus
      tags: [scripts]
      summary: "Get the URL and upload status of a module"
      description: >-
        The request is refused with 412 if the control plane has several nodes and
        `scripts.artifact_base_url` is not set.
      parameters:
        - $ref: '#/components/parameters/module'
      responses:
        '200':
          description: The module's URL, and whether the module is already stored.
          content:
            application/json:
              schema:
                type: object
                required: [id, url, stored]
                properties:
                  id: {type: string}
                  url: {type: string, description: "The URL to use as `wasm_module_url` in a package or deployment."}
                  stored: {type: boolean, description: "Whether a majority of the nodes has the module. If false, the module must still be uploaded."}
        '412':
          $ref: '#/components/responses/E412'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/scripts/compile:
    post:
      operationId: compileScript
      tags: [scripts]
      summary: "Check whether a script compiles"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/ScriptRequest'
      responses:
        '200':
          description: The script compiles.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ScriptAnswer'
        '400':
          description: The script does not compile, or the request is invalid.
          content:
            application/json:
              schema:
                oneOf:
                  - $ref: '#/components/schemas/ScriptAnswer'
                  - $ref: '#/components/schemas/Error'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/scripts/build:
    post:
      operationId: buildScript
      tags: [scripts]
      summary: "Build a script"
      description: Compiles the source to a WebAssembly module, and stores both the source and the module.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/ScriptRequest'
      responses:
        '200':
          description: The script was built and stored.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ScriptAnswer'
        '400':
          description: The script does not compile, or the request is invalid.
          content:
            application/json:
              schema:
                oneOf:
                  - $ref: '#/components/schemas/ScriptAnswer'
                  - $ref: '#/components/schemas/Error'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/scripts/deploy:
    post:
      operationId: deployScript
      tags: [scripts]
      summary: "Build and deploy a script"
      description: Compiles the source, sets the resulting module as the code of its class, and deploys the class.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/ScriptRequest'
      responses:
        '200':
          description: The script was built, and its deployment was stored.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ScriptAnswer'
        '202':
          description: >-
            The script was stored, but the change cannot proceed until you act. `success` is false, and `errors` gives the
            reason and what you can do.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ScriptAnswer'
        '400':
          description: The script does not compile, or the request is invalid.
          content:
            application/json:
              schema:
                oneOf:
                  - $ref: '#/components/schemas/ScriptAnswer'
                  - $ref: '#/components/schemas/Error'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/scripts/test:
    post:
      operationId: testScript
      tags: [scripts]
      summary: "Test a method of a script"
      description: Sends the source to the compiler service, which runs the method.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/ScriptRequest'
      responses:
        '200':
          description: The result of the test run.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ScriptTest'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/scripts/{name}/{function}:
    get:
      operationId: getScript
      tags: [scripts]
      summary: "Get the source of a script"
      description: Specify the script by the key of its class, or by the key of the function that runs it.
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/classOrFunction'
      responses:
        '200':
          description: The source.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ScriptSource'
        default:
          $ref: '#/components/responses/Error'
  /api/gateway/{path}:
    get:
      operationId: getFromGateway
      tags: [deployments]
      summary: "Read objects through the gateway"
      description: Forwards the request to the platform's gateway, whose address is the `gateway.url` setting.
      parameters:
        - $ref: '#/components/parameters/gatewayPath'
      responses:
        '200':
          description: The gateway's response. Its status code is passed on and may differ from 200.
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
        default:
          $ref: '#/components/responses/Error'
    post:
      operationId: postToGateway
      tags: [deployments]
      summary: "Call a function through the gateway"
      description: Forwards the request to the platform's gateway, whose address is the `gateway.url` setting.
      parameters:
        - $ref: '#/components/parameters/gatewayPath'
      requestBody:
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
      responses:
        '200':
          description: The gateway's response. Its status code is passed on and may differ from 200.
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
        default:
          $ref: '#/components/responses/Error'
    put:
      operationId: putToGateway
      tags: [deployments]
      summary: "Write an object through the gateway"
      description: Forwards the request to the platform's gateway, whose address is the `gateway.url` setting.
      parameters:
        - $ref: '#/components/parameters/gatewayPath'
      requestBody:
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
      responses:
        '200':
          description: The gateway's response. Its status code is passed on and may differ from 200.
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
        default:
          $ref: '#/components/responses/Error'
    delete:
      operationId: deleteAtGateway
      tags: [deployments]
      summary: "Delete an object through the gateway"
      description: Forwards the request to the platform's gateway, whose address is the `gateway.url` setting.
      parameters:
        - $ref: '#/components/parameters/gatewayPath'
      responses:
        '200':
          description: The gateway's response. Its status code is passed on and may differ from 200.
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
        default:
          $ref: '#/components/responses/Error'
  /console/:
    get:
      operationId: console
      tags: [node]
      summary: "Get the web console"
      description: The console is always available at this path, even if the `server.static_dir` setting puts other pages at `/`.
      parameters:
        - $ref: '#/components/parameters/ifNoneMatch'
      responses:
        '200':
          description: The HTML page of the console.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            text/html:
              schema:
                type: string
        '304':
          description: The page has not changed. Its ETag matches `If-None-Match`.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
        default:
          $ref: '#/components/responses/Error'
  /:
    get:
      operationId: ui
      tags: [node]
      summary: "Get the home page"
      description: The home page is the web console, unless the `server.static_dir` setting provides other pages.
      parameters:
        - $ref: '#/components/parameters/ifNoneMatch'
      responses:
        '200':
          description: The HTML page.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            text/html:
              schema:
                type: string
        '304':
          description: The page has not changed. Its ETag matches `If-None-Match`.
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/projects:
    get:
      operationId: listProjects
      tags: [access]
      summary: "List projects"
      description: Lists the projects that the caller may read. The default project appears only once another project exists.
      parameters:
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The projects, with their limits and current usage.
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/Project'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
    post:
      operationId: createProject
      tags: [access]
      summary: "Create a project"
      description: >-
        A project groups packages and deployments, and roles can be granted per project. To create a resource in the project,
        send the header `X-Oprc-Project: NAME`. A caller who has write permission in only this project can omit the header.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/NewProject'
      responses:
        '200':
          description: The project was created.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Project'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/projects/{name}:
    put:
      operationId: putProject
      tags: [access]
      summary: "Set a project's limits"
      description: >-
        Creates the project if it does not exist. Any limit that the request omits is removed. A later write that would grow the
        project beyond a limit is refused with 403, and the error names the limit. Existing resources are kept even if they
        exceed a limit. A new project takes `created_at` from the request, if it has one. With the name, that time identifies the
        project's backups of objects.
      parameters:
        - $ref: '#/components/parameters/projectName'
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Project'
      responses:
        '200':
          description: The project with its new limits.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Project'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
    delete:
      operationId: deleteProject
      tags: [access]
      summary: "Delete a project"
      description: The project must have no packages, deployments or grants. Grants to tokens that were created for the project are an exception, and are deleted with the project. The default project cannot be deleted.
      parameters:
        - $ref: '#/components/parameters/projectName'
      responses:
        '200':
          description: The deleted project.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Project'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/projects/{name}/packages:
    post:
      operationId: movePackages
      tags: [access]
      summary: "Move packages to a project"
      description: >-
        Moves the packages together with their deployments and everything else that belongs to them. Running units are not
        changed, except that functions that use secrets are rolled out again with the Secrets of the new project.


        The request is refused with 409 if, after the move, a package would depend on a package in another project. Dependencies
        on packages in the project `shared` are allowed.
      parameters:
        - $ref: '#/components/parameters/projectName'
        - $ref: '#/components/parameters/dryRunMove'
        - $ref: '#/components/parameters/idempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [packages]
              properties:
                packages:
                  type: array
                  items:
                    type: string
      responses:
        '200':
          description: The packages and deployments that were moved. For a dry run, the body shows what would move.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ProjectMove'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/access/grants:
    get:
      operationId: listGrants
      tags: [access]
      summary: "List role grants"
      parameters:
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The grants. Each grant gives a role to a principal.
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/Grant'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
    post:
      operationId: createGrant
      tags: [access]
      summary: "Grant a role"
      description: Callers cannot grant more permissions than they have themselves.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/NewGrant'
      responses:
        '200':
          description: The grant.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Grant'
        '400':
          $ref: '#/components/responses/E400'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/access/grants/{id}:
    delete:
      operationId: deleteGrant
      tags: [access]
      summary: "Revoke a role grant"
      parameters:
        - $ref: '#/components/parameters/accessId'
      responses:
        '200':
          description: The deleted grant.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Grant'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/webhooks:
    get:
      operationId: listWebhooks
      tags: [node]
      summary: "List webhooks with their delivery status"
      responses:
        '200':
          description: The webhooks that receive events, with the delivery status that the leader reports for each.
          content:
            application/json:
              schema:
                type: array
                items: {$ref: '#/components/schemas/WebhookStatus'}
        '412':
          $ref: '#/components/responses/E412'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/webhooks/{name}/test:
    post:
      operationId: testWebhook
      tags: [node]
      summary: "Send a test event to a webhook"
      parameters:
        - $ref: '#/components/parameters/name'
      responses:
        '200':
          description: The result of the delivery attempt.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/WebhookTest'}
        '404':
          $ref: '#/components/responses/E404'
        '412':
          $ref: '#/components/responses/E412'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/audit/hashes:
    get:
      operationId: listAuditHashes
      tags: [node]
      summary: "List the hashes of the audit logs"
      description: >-
        The control plane stores hashes of the lines in each node's audit log. `oprc-pm audit check` uses them to detect a log
        that was completely rewritten or whose end was cut off.
      parameters:
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The stored hashes.
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/AuditHash'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/login:
    get:
      operationId: listDoors
      tags: [access]
      summary: "List the sign-in providers"
      responses:
        '200':
          description: The OpenID Connect issuers that users can sign in with.
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/Door'
        default:
          $ref: '#/components/responses/Error'
    post:
      operationId: login
      tags: [access]
      summary: "Exchange an ID token for an API token"
      description: Signs a user in with an ID token from an OpenID Connect issuer.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [id_token]
              properties:
                id_token: {type: string, description: "The ID token from the issuer. It must be issued to one of the clients that are configured for this control plane."}
                access_token: {type: string, description: "The access token from the same sign-in. If the ID token has no groups, the node uses this token to query the issuer's UserInfo endpoint."}
      responses:
        '200':
          description: The new API token, including its secret.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/AccessToken'
        '400':
          $ref: '#/components/responses/E400'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
    delete:
      operationId: logout
      tags: [access]
      summary: "Sign out"
      description: Revokes the token that the request carries, if that token was obtained by signing in. Other tokens stay valid.
      responses:
        '200':
          description: The caller is signed out.
          content:
            application/json:
              schema:
                type: object
                required: [status]
                properties:
                  status: {type: string}
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/login/{name}:
    get:
      operationId: beginLogin
      tags: [access]
      summary: "Start a browser sign-in"
      description: Redirects the browser to an issuer, where the user signs in to the console.
      parameters:
        - $ref: '#/components/parameters/issuer'
        - $ref: '#/components/parameters/loginPage'
      responses:
        '303':
          description: A redirect to the issuer.
        default:
          $ref: '#/components/responses/Error'
  /api/v1/login/{name}/callback:
    get:
      operationId: finishLogin
      tags: [access]
      summary: "Complete a browser sign-in"
      description: The issuer redirects the browser to this callback after the user has signed in.
      parameters:
        - $ref: '#/components/parameters/issuer'
        - $ref: '#/components/parameters/loginCode'
        - $ref: '#/components/parameters/loginState'
        - $ref: '#/components/parameters/loginError'
        - $ref: '#/components/parameters/loginErrorDescription'
      responses:
        '303':
          description: A redirect to the console. The response sets the `__Host-oprc` cookie.
        default:
          $ref: '#/components/responses/Error'
  /api/v1/access/tokens:
    get:
      operationId: listTokens
      tags: [access]
      summary: "List API tokens"
      parameters:
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: The tokens. Their secrets are never included.
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/AccessToken'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
    post:
      operationId: createToken
      tags: [access]
      summary: "Create an API token"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/NewToken'
      responses:
        '200':
          description: The new token. This is the only response that includes its secret.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/AccessToken'
        '400':
          $ref: '#/components/responses/E400'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/access/tokens/{id}:
    delete:
      operationId: revokeToken
      tags: [access]
      summary: "Revoke an API token"
      description: Deletes the token and all roles that were granted to it.
      parameters:
        - $ref: '#/components/parameters/accessId'
      responses:
        '200':
          description: The revoked token.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/AccessToken'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/access/tokens/{id}/rotate:
    post:
      operationId: rotateToken
      tags: [access]
      summary: "Rotate the secret of an API token"
      description: Gives the token a new secret. The previous secret stays valid for another 24 hours.
      parameters:
        - $ref: '#/components/parameters/accessId'
      responses:
        '200':
          description: The token, including its new secret.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/AccessToken'
        '404':
          $ref: '#/components/responses/E404'
        '409':
          $ref: '#/components/responses/E409'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
components:
  headers:
    BackedUpAt:
      description: "The time at which the backup began."
      schema: {type: string}
    Backup:
      description: "The ID of the backup, also if the request has named it as `latest` or `before-7`."
      schema: {type: string}
    CallStatus:
      description: "The outcome of the method call."
      schema: {type: string, enum: [OKAY, INVALID_REQUEST, APP_ERROR, SYSTEM_ERROR]}
    ETag:
      description: "The resource version of the document. Use it in `If-Match` and `If-None-Match`."
      schema: {type: string}
    Link:
      description: 'The link to the next page, such as `</api/v1/packages?cursor=…>; rel="next"`. Absent on the last page.'
      schema: {type: string}
  securitySchemes:
    token:
      type: http
      scheme: bearer
      description: "An API token, created with `oprc-pm token create`. Required if the setting `auth.mode` is `enforce`, and under the default `auto` for every caller that is not on loopback."
  parameters:
    allow: {name: allow, in: query, schema: {type: array, items: {type: string}}, description: "Makes the request in spite of the mistake with this reason, such as `password:DB_PASSWORD`. A refusal with the reason `Mistake` lists the values in `subjects`. May be repeated."}
    callMethod: {name: method, in: path, required: true, schema: {type: string}, description: "The method to call, which is the name of a function binding of the class."}
    callObject: {name: object, in: query, schema: {type: string, pattern: '^[A-Za-z0-9._:-]{1,160}$'}, description: "The ID of the object to call, case-insensitive. The object does not have to exist yet. Omit it for a stateless method."}
    callCluster: {name: cluster, in: query, schema: {type: string}, description: "The cluster in which to call the method. Required if the deployment runs in more than one cluster."}
    restartCluster: {name: cluster, in: query, schema: {type: string}, description: "Limits the restart to this cluster. A deployment that has a data grid at each of several sites needs it for a restart of the data grid."}
    restartForce: {name: force, in: query, schema: {type: boolean}, description: "Restarts the data grid although it has run on after its volume was full. That may delete the writes since then, so the request is otherwise refused with 409."}
    callPartition: {name: partition, in: query, schema: {type: integer, minimum: 0, default: 0}, description: "The partition number, as in the path of a request to the platform's gateway."}
    objectCluster: {name: cluster, in: query, schema: {type: string}, description: "If this cluster holds a partition, use its copy and no other. Required if several clusters hold the same partition and do not replicate it to each other."}
    backupId: {name: id, in: path, required: true, schema: {type: string}, description: "The ID of a backup, or a name: `latest`, which includes the collected changes; a time in RFC 3339; `replaced`; or `before-7` for the backup that was made just before that revision. After a restore, `latest` is the restored backup until the cluster has a newer one."}
    restoreCluster: {name: cluster, in: query, schema: {type: string}, description: "The cluster whose objects are restored. A deployment that runs everywhere needs it for a change."}
    restoredBackup: {name: backup, in: query, required: true, schema: {type: string}, description: "The ID of a backup, `latest`, `lost`, a time in RFC 3339, `replaced`, or a name such as `before-7`."}
    publicationName: {name: publication, in: path, required: true, schema: {type: string}, description: "The name of the publication: up to 63 characters of `a-z0-9._-`."}
    publicationCluster: {name: cluster, in: query, schema: {type: string}, description: "Count and name only this site."}
    publicationAllClusters: {name: all_clusters, in: query, schema: {type: boolean}, description: "Clears the selector."}
    publicationMaxChange: {name: max_change, in: query, schema: {type: array, items: {type: string}}, description: "With `price=30%`, the status is 400 if a number of that entry changes by more. With `discount=any`, its numbers may leap without a refusal."}
    publicationToVersion: {name: to_version, in: query, schema: {type: integer, minimum: 0}, description: "A version of the history. Without it, or with 0, each request goes back one more, so only a request with a version is safe to repeat."}
    publicationSelector: {name: selector, in: query, schema: {type: string}, description: "A label selector of Kubernetes, such as `region=north`. Without it, a publication keeps its selector, and a new one goes to all sites."}
    backupCluster: {name: cluster, in: query, schema: {type: string}, description: "The cluster whose backups are meant, if each cluster has its own objects."}
    objectId: {name: id, in: query, required: true, schema: {type: string, minLength: 1, maxLength: 1024}, description: "The ID of the object. If no object has exactly this ID, it is read in lower case. Without a guard, it must have 1 to 160 letters, digits or characters of `._:-`."}
    objectCollection: {name: collection, in: query, schema: {type: string}, description: "The collection that holds the object. Defaults to the deployment's first collection."}
    objectAsText: {name: as_text, in: query, schema: {type: boolean}, description: "If true, JSON values are returned as strings in `text` instead of in `entries`. Use this if your JSON parser would round numbers."}
    objectsPrefix: {name: prefix, in: query, schema: {type: string}, description: "Return only objects whose ID starts with this prefix, case-insensitive."}
    objectsCollection: {name: collection, in: query, schema: {type: string}, description: "Return only objects in this collection."}
    objectsPartition: {name: partition, in: query, schema: {type: integer, minimum: 0}, description: "Return only objects in this partition."}
    objectsLimit: {name: limit, in: query, schema: {type: integer, minimum: 0, maximum: 1000, default: 100}, description: "The maximum number of objects in a page. With 0, the response lists only the collections, which is fast regardless of their size."}
    objectsCursor: {name: cursor, in: query, schema: {type: string}, description: "The `next_cursor` of the previous page. Omit it to get the first page."}
    objectsOverwrite: {name: overwrite, in: query, schema: {type: boolean}, description: "If true, replace existing objects that have different contents. An empty value is rejected."}
    logCluster: {name: cluster, in: query, schema: {type: string}, description: "Return only logs from this cluster. Defaults to all clusters of the deployment."}
    logDataGrid: {name: data_grid, in: query, schema: {type: boolean}, description: "If true, return the logs of the data grids, which hold the objects, instead of the logs of the functions."}
    logPrevious: {name: previous, in: query, schema: {type: boolean}, description: "If true, return the logs of the containers that ran before the last crash."}
    logTail: {name: tail, in: query, schema: {type: integer, minimum: 1, maximum: 2000, default: 200}, description: "The number of most recent lines to read from each pod."}
    logAfter: {name: after, in: query, schema: {type: string}, description: "The `next` value of an earlier response. Only lines written since that response are returned."}
    profileKind:
      name: kind
      in: path
      description: "The kind of profile to return."
      required: true
      schema: {type: string, enum: [allocs, block, cpu, goroutine, heap, mutex, threadcreate]}
    lookedSeconds:
      in: query
      name: seconds
      description: "How long to record the `cpu`, `block` and `mutex` profiles, in seconds. The other profiles are taken at once."
      schema: {type: integer, minimum: 0, maximum: 60, default: 5}
    lookedNode:
      in: query
      name: node
      description: "The name or ID of the node to inspect. Defaults to the node that receives the request. An empty value is rejected."
      schema: {type: string}
    accessId:
      in: path
      name: id
      description: "The ID of the grant or token."
      required: true
      schema: {type: string}
    packageVersion:
      in: path
      name: version
      description: "The exact name of the version."
      required: true
      schema:
        type: string
    asVersion:
      in: query
      name: version
      description: "Stores the packages of the manifest as this version, and pins its deployments to it. No other deployment changes. The answer is 409 with the reason `VersionExists` if the version has other content."
      schema:
        type: string
    name:
      in: path
      name: name
      description: "The name of the package, cluster or webhook."
      required: true
      schema:
        type: string
    key:
      in: path
      name: key
      description: "The key of the deployment or runtime state."
      required: true
      schema:
        type: string
    namePattern:
      in: query
      name: name_pattern
      description: "Return only items whose name contains this text. For deployments, the key is searched."
      schema:
        type: string
    disabled:
      in: query
      name: disabled
      description: "If true, return only disabled packages. If false, return only enabled packages. If omitted, return both."
      schema:
        type: boolean
    tags:
      in: query
      name: tags
      description: "Return only packages that have at least one of these tags. Repeat the parameter, or separate the tags with commas."
      schema:
        type: string
    packageName:
      in: query
      name: package_name
      description: "Return only items that belong to this package."
      schema:
        type: string
    classKey:
      in: query
      name: class_key
      description: "Return only items that belong to this class."
      schema:
        type: string
    targetEnv:
      in: query
      name: target_env
      description: "Return only deployments that target this cluster."
      schema:
        type: string
    targetCluster:
      in: query
      name: target_cluster
      description: "An alias of `target_env`."
      schema:
        type: string
    condition:
      in: query
      name: condition
      description: "Return only deployments in this condition: `PENDING`, `DEPLOYING`, `RUNNING`, `DOWN` or `DELETED`. The numbers 1 to 5 stand for these conditions, in that order."
      schema:
        type: string
    status:
      in: query
      name: status
      description: "An alias of `condition`."
      schema:
        type: string
    unitsIn:
      in: query
      name: cluster
      description: "Return only deployments that have units in this cluster."
      schema:
        type: string
    module:
      in: path
      name: id
      description: "The SHA-256 hash of the WebAssembly module, in hexadecimal."
      required: true
      schema:
        type: string
    here:
      in: query
      name: here
      description: "If true, return the module only if the node that receives the request has it. Otherwise, a node that lacks the module fetches it from the other nodes."
      schema:
        type: boolean
    classOrFunction:
      in: path
      name: function
      description: "The key of a class or of a function."
      required: true
      schema:
        type: string
    kubernetesPath:
      name: path
      in: path
      required: true
      description: The path at the API server. It may have slashes, but no dot segments.
      schema: {type: string}
    prepared:
      name: prepared
      in: query
      description: The `image` that `prepareRestart` has returned. The CRM is then not asked again.
      schema: {type: string}
    gatewayPath:
      in: path
      name: path
      required: true
      description: "The path to request from the platform's gateway. It may contain slashes."
      schema:
        type: string
    viewList:
      in: query
      name: view
      description: "The form in which deployments are returned. `full` (the default) returns whole documents. `summary` returns a short entry for each deployment, with its state and the reason for that state. A page may hold 20 times as many summaries as whole documents."
      schema:
        type: string
        enum: [full, summary]
    viewPackages:
      in: query
      name: view
      description: "The form in which packages are returned. `full` (the default) returns whole documents. `summary` returns a short entry for each package, with the number of its deployments."
      schema:
        type: string
        enum: [full, summary]
    viewPackage:
      in: query
      name: view
      description: "The form in which the package is returned. `full` (the default) returns the whole document. `yaml` returns only the fields that the user wrote, as YAML that can be applied again."
      schema:
        type: string
        enum: [full, yaml]
    dependsOn:
      in: query
      name: depends_on
      description: "Return only packages that depend on this package."
      schema:
        type: string
    diffTo:
      in: query
      name: to
      description: "The revision to compare with. Defaults to the newest revision."
      schema:
        type: integer
    viewRevision:
      in: query
      name: view
      description: "The form in which the revision is returned. `full` (the default) returns the whole revision. `yaml` returns the deployment as it was at that revision, as YAML that can be applied again."
      schema:
        type: string
        enum: [full, yaml]
    viewOne:
      in: query
      name: view
      description: "The form in which the deployment is returned. `full` (the default) returns the whole document. `summary` returns its state and the reason for that state. `yaml` returns only the fields that the user wrote, as YAML that can be applied again. `methods` returns its methods and how to call them."
      schema:
        type: string
        enum: [full, summary, yaml, methods]
    unitsOf:
      in: query
      name: deployment
      description: "Send changes to units and revisions only if they belong to this deployment."
      schema:
        type: string
    limit:
      in: query
      name: limit
      description: "The maximum number of items to return. The server caps values that are too large. If omitted, all items are returned."
      schema:
        type: integer
    offset:
      in: query
      name: offset
      description: "The number of items to skip before the first item that is returned."
      schema:
        type: integer
    cursor:
      in: query
      name: cursor
      description: "The position at which to continue the list, taken from the `Link` header of the previous page. Omit it to get the first page."
      schema:
        type: string
    filter:
      in: query
      name: filter
      description: "Return only items whose key contains this text."
      schema:
        type: string
    ofPackage:
      in: query
      name: package
      description: "An alias of `package_name`."
      schema:
        type: string
    consistency:
      in: query
      name: consistency
      description: "The consistency of the read. `linearizable` (the default) reflects every acknowledged write. `stale` reads the node's own copy of the state, which may be out of date. `lease` is an alias of `linearizable`."
      schema:
        type: string
    minIndex:
      in: query
      name: min_index
      description: "Wait until the node has applied this log index before reading. Responses report their index in the `X-Oprc-Index` header."
      schema:
        type: integer
    strict:
      in: query
      name: strict
      description: "If true, reject a document that has any unknown field. Otherwise, only one that is close to a known field is refused, as a mistake, and the others cause warnings."
      schema:
        type: boolean
    applyDeployments:
      in: query
      name: apply_deployments
      description: "If true, also store the deployments that are embedded in the package. If false, they are dropped, and a `Warning` header reports this. Defaults to the node's setting `packages.apply_deployments`."
      schema:
        type: boolean
    cascade:
      in: query
      name: cascade
      description: "If true, also delete the package's deployments. Defaults to the node's setting `packages.delete_cascade`."
      schema:
        type: boolean
    wait:
      in: query
      name: wait
      description: "How long to wait for the change to take effect, such as `30s`. If omitted, the response is sent as soon as the change is stored."
      schema:
        type: string
    since:
      in: query
      name: since
      description: "Send the changes after this log index. If omitted, the stream starts with the next change."
      schema:
        type: integer
    kind:
      in: query
      name: kind
      description: "Send only changes of these kinds: `package`, `deployment`, `unit`, `runtime_state`, `cluster`, `cluster_health`, `event` or `revision`. Repeat the parameter, or separate the kinds with commas. Defaults to all kinds."
      schema:
        type: string
    id:
      in: path
      name: id
      description: "The ID of the unit. A read also accepts the ID that the cluster's CRM assigned to the unit, or the key of a deployment."
      required: true
      schema:
        type: string
    revisionNumber:
      in: path
      name: revision
      description: "The number of the revision."
      required: true
      schema:
        type: integer
    dryRun:
      in: query
      name: dry_run
      description: "If true, change nothing, and return a plan of what the request would change."
      schema:
        type: boolean
    lose:
      in: query
      name: lose
      description: "The name of a cluster whose failure is simulated. The cluster stops responding after the manifest in the request body, if any, is applied."
      schema:
        type: string
    projectName:
      in: path
      name: name
      description: "The name of the project."
      required: true
      schema:
        type: string
    dryRunMove:
      in: query
      name: dry_run
      description: "If true, change nothing, and return what would be moved."
      schema:
        type: boolean
    dryRunApply:
      in: query
      name: dry_run
      description: "If true, store nothing, and return what would be stored."
      schema:
        type: boolean
    dryRunDelete:
      in: query
      name: dry_run
      description: >-
        If true, delete nothing, and return what would be deleted, or the error that the deletion would cause.
      schema:
        type: boolean
    takeOver:
      in: query
      name: take_over
      description: "If true, store the deployments even if they currently belong to another package."
      schema:
        type: boolean
    forcePackage:
      in: query
      name: force
      description: "If true, store the package even if this removes classes that are deployed, or if no cluster can run the package as written."
      schema:
        type: boolean
    forceDeployment:
      in: query
      name: force
      description: "If true, store the deployment even if no cluster can run it as written."
      schema:
        type: boolean
    forceRestore:
      in: query
      name: force
      description: "If true, restore the backup even if the control plane already holds documents. Those documents are lost."
      schema:
        type: boolean
    untilStart:
      in: query
      name: until_start
      description: "If true, the node rejoins the control plane the next time it starts. Cannot be combined with `force`."
      schema:
        type: boolean
    forceMember:
      in: query
      name: force
      description: "If true, proceed even if the control plane needs the node's vote for a quorum. In a request to leave, it lets even the last voter go. This can make the control plane unable to accept writes."
      schema:
        type: boolean
    serverName:
      in: path
      name: name
      required: true
      description: "The name or ID of a control plane node."
      schema:
        type: string
    forceCluster:
      in: query
      name: force
      description: "If true, remove the cluster even if units are recorded in it. The control plane forgets those units, but does not stop them."
      schema:
        type: boolean
    deleteCluster:
      in: query
      name: cluster
      description: "Delete the deployment from this cluster only, by removing the cluster from `target_envs`. If that is its only cluster, the whole deployment is deleted. If omitted, the deployment is deleted from all clusters. An empty value is rejected."
      schema:
        type: string
    deleteEnv:
      in: query
      name: env
      description: "An alias of `cluster`."
      schema:
        type: string
    replicas:
      in: query
      name: replicas
      description: >-
        If true, the node asks Kubernetes for the replica counts of each function and waits up to 2 seconds for them. It
        asks only the 10 clusters that are in the worst state.
      schema:
        type: boolean
    refresh:
      in: query
      name: refresh
      description: "If true, query the CRMs now instead of returning their last known health."
      schema:
        type: boolean
    recordCluster:
      in: query
      name: cluster
      description: "Query only this cluster."
      schema:
        type: string
    env:
      in: query
      name: env
      description: "An alias of `cluster`. If both are given, `env` takes precedence."
      schema:
        type: string
    environment:
      in: query
      name: environment
      description: "Return only records of this environment. Use the CRM's name for the environment, or the name of the cluster."
      schema:
        type: string
    recordStatus:
      in: query
      name: status
      description: "Return only records in this condition or phase, case-insensitive."
      schema:
        type: string
    source:
      in: query
      name: source
      description: "The source of the topology. `deployments` (the default) builds it from the deployments. `zenoh` returns the data plane of a cluster, as its CRM reports it."
      schema:
        type: string
    eventsOfKind:
      in: query
      name: kind
      description: "Return only events about this kind of resource: `deployment`, `cluster`, `package` or `node` (a control plane node)."
      schema:
        type: string
    eventName:
      in: query
      name: name
      description: "Return only events about the resource with this name."
      schema:
        type: string
    eventCluster:
      in: query
      name: cluster
      description: "Return only the events about this cluster, and the events of deployments that happened there."
      schema:
        type: string
    eventsOfType:
      in: query
      name: type
      description: "Return only events of these types: `Normal`, `Warning` or `Alarm`. Repeat the parameter, or separate the types with commas."
      schema:
        type: string
    eventReason:
      in: query
      name: reason
      description: "Return only events with this reason."
      schema:
        type: string
    issuer:
      in: path
      name: name
      required: true
      description: "The name of the issuer (identity provider), as configured in `auth.issuers`."
      schema:
        type: string
    loginPage:
      in: query
      name: page
      description: "The console page to open after the sign-in, such as `#/deployments`."
      schema:
        type: string
    loginCode:
      in: query
      name: code
      description: "The authorization code from the issuer, which the node exchanges to complete the sign-in."
      schema:
        type: string
    loginState:
      in: query
      name: state
      description: "The `state` value that the node sent to the issuer when the sign-in began."
      schema:
        type: string
    loginError:
      in: query
      name: error
      description: "The issuer's error code, if the sign-in failed."
      schema:
        type: string
    loginErrorDescription:
      in: query
      name: error_description
      description: "The issuer's human-readable description of the error."
      schema:
        type: string
    eventText:
      in: query
      name: text
      description: "Return only events that contain this text, case-insensitive. The search covers `name`, `reason`, `message`, `cluster`, `by` and `by_name`."
      schema:
        type: string
    eventBy:
      in: query
      name: by
      description: "Return only events caused by a user whose name or principal contains this text, case-insensitive."
      schema:
        type: string
    eventBefore:
      in: query
      name: before
      description: "Return only events whose sequence number is lower than this one. To page backwards, pass the `sequence` of the oldest event that you have."
      schema:
        type: integer
    eventSince:
      in: query
      name: since
      description: "Return only recent events. The value is a sequence number (events after it), an RFC 3339 time (events at or after it), a date (events since that day began in UTC), or a duration such as `1h` (events no older than that)."
      schema:
        type: string
    eventLimit:
      in: query
      name: limit
      description: "The maximum number of events to return. If more events match, the newest are returned. Defaults to 500."
      schema:
        type: integer
    lastEventID:
      in: header
      name: Last-Event-ID
      description: "The ID of the last event received, to resume an interrupted stream. Takes precedence over `since`."
      schema:
        type: integer
    entry:
      in: query
      name: entry
      required: true
      description: "The key of the entry."
      schema:
        type: string
    preview:
      in: header
      name: X-Oprc-Preview
      description: "The value of this header in the response to the request's dry run. The request is refused with 412 and the reason `PreviewChanged` if what that dry run covered has changed since. Changes of status don't count."
      schema:
        type: string
    search:
      in: query
      name: search
      description: "Return only packages whose name contains each of these words, in any case."
      schema:
        type: string
    ifMatch:
      in: header
      name: If-Match
      description: "Perform the request only if the document's current resource version is one of these ETags. Weak ETags are accepted. `*` matches any existing document."
      schema:
        type: string
    ifNoneMatch:
      in: header
      name: If-None-Match
      description: "Respond with 304 Not Modified if the current ETag is one of these."
      schema:
        type: string
    ifAbsent:
      in: header
      name: If-None-Match
      description: "Send `*` to perform the request only if no resource with this name exists yet."
      schema:
        type: string
        enum: ["*"]
    idempotencyKey:
      in: header
      name: Idempotency-Key
      description: "A unique key of 1 to 128 visible ASCII characters that makes the request safe to retry. A write is applied only once for each key."
      schema:
        type: string
  responses:
    Kubernetes:
      description: The answer of the site's API server, with its status code.
      content:
        application/octet-stream:
          schema: {type: string, format: binary}
    KubernetesStatus:
      description: An error of the site or of the control plane, as a `Status` of Kubernetes.
      content:
        application/json:
          schema:
            type: object
            properties:
              apiVersion: {type: string}
              kind: {type: string}
              status: {type: string}
              code: {type: integer}
              reason: {type: string}
              message: {type: string}
    E400:
      description: "The request is invalid. `problems` lists the fields at fault."
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    E403:
      description: "The write came from a web page of another origin, which the setting `server.cors_allow_origin` does not allow."
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    E404:
      description: "The resource does not exist."
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    E409:
      description: "The change conflicts with the current state."
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    E410:
      description: "The requested log index is too old, or is ahead of the control plane. `oldest` is the first index that can be served."
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    E412:
      description: "A precondition failed. For example, the resource version in `If-Match` is not the current one."
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    E413:
      description: "The request body is too large."
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    E415:
      description: "The content type or content encoding is not supported."
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    E502:
      description: "A cluster's CRM responded with an error or with unexpected content. The error names the cluster."
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    E503:
      description: "The service is temporarily unavailable, and nothing was changed. Retry after the delay in the `Retry-After` header."
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    E504:
      description: "The request timed out. With the code `unknown_outcome`, a write may or may not have been applied, so retry it with the same `Idempotency-Key`. A method call may have run, and a retry can run it again. With the code `cluster_timeout`, a CRM or a data grid did not respond in time."
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    E507:
      description: "The leader, or a majority of the nodes, has no disk space left for writes. Nothing was changed."
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    Error:
      description: "The request failed."
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
  schemas:
    Error:
      type: object
      description: "The body of every error response."
      required: [error, code, request_id]
      properties:
        error: {type: string, description: "A human-readable error message."}
        code: {type: string, description: "A machine-readable error code, such as `not_found`."}
        reason:
          type: string
          description: >-
            Tells some errors of one `code` apart. `WrongEncoding`: the body is neither UTF-8, nor UTF-16 with a byte
            order mark. `NoSuchPath`: the server has no such route. `NoSuchCluster`: the
            request names a cluster that does not exist. `HasDeployments`: the package can be deleted only with `cascade`.
            `PreviewChanged`: the dry run that the request confirms no longer holds.
            `NamedAsTarget`: deployments name the cluster in `target_envs`. `ChooseCluster`: the request needs the parameter
            `cluster`, or another value of it. `Mistake`: the request is valid, but almost certainly does not do what its
            author wants; the parameter `allow` overrides that. `VersionExists`: the version has, or had, other content.
            `NotPassed`: the sources of a promotion are no evidence that the version works. `Protected`: the request needs the
            releaser role. `UnprotectedUnits`: deployments that are not protected have units in the cluster. A later release may
            add reasons.
        subjects: {type: array, items: {type: string}, description: "If `reason` is `NamedAsTarget`, the first of the deployments that name the cluster. If it is `Mistake`, the values of the parameter `allow` that override the refusal."}
        problems:
          type: array
          description: "The individual problems found in the request."
          items:
            type: object
            properties:
              path: {type: string, description: "The path of the field, such as `classes[0].key`. Empty if the problem concerns the whole document."}
              message: {type: string}
              line: {type: integer, description: "The line in the request body, counted from 1. Absent if unknown."}
              mistake: {type: boolean, description: "True if the problem is a probable mistake, which is rejected only with `strict=true`."}
        errors: {type: array, items: {type: string}, description: "A copy of `error`, for the platform's web pages. Present only in errors of the script operations."}
        oldest: {type: integer, description: "The first log index that can be served. Present only if `code` is `gone`."}
        cluster: {type: string, description: "The cluster whose CRM failed to respond as expected. Present only if `code` starts with `cluster_`."}
        request_id: {type: string, description: "The ID of the request, as in the `X-Request-Id` header."}
    Outcome:
      type: object
      description: "The result of a write."
      required: [id, status, message]
      properties:
        id: {type: string, description: "The name or key of the resource."}
        status: {type: string, description: "What the request did: `created`, `updated`, `unchanged`, `cordoned`, `uncordoned`, `draining`, `protected`, `unprotected`, `paused`, `resumed`, `approved`, `lifted` or `rolled_back`. A request with `wait` reports the result of waiting instead: `running`, `down`, `failed`, `replaced`, `deploying` or `deleted`."}
        message: {type: string}
        generation: {type: integer}
        condition: {type: string}
        revision: {type: integer, description: "The revision that was restored or approved. Present only after a rollback or an approval."}
        group: {type: string, description: "The group whose rollout the request has acted on. Absent if the deployment is in no group."}
        members: {type: array, items: {type: string}, description: "The keys of all members of that group, sorted. `id`, `generation` and the header `ETag` belong to the member in the path."}
        warnings: {type: array, items: {type: string}, description: "The messages of the response's `Warning` headers."}
        effects:
          $ref: '#/components/schemas/ClusterEffects'
        deployments:
          type: array
          description: "The result for each deployment that was stored with the package."
          items:
            type: object
            properties:
              id: {type: string}
              status: {type: string}
              generation: {type: integer, description: "The deployment's generation after the write, unless another request changed it at the same moment."}
    ClusterEffects:
      type: object
      description: "What a write to a cluster causes. It does not foresee affinity, a full cluster, or the moves that a drain causes for deployments that do not run everywhere."
      properties:
        comes: {type: array, items: {type: string}, description: "The deployments that run everywhere, and begin to fit the cluster."}
        leaves:
          type: array
          description: "The deployments that have a unit in the cluster, and cease to fit it."
          items:
            type: object
            required: [deployment]
            properties:
              deployment: {type: string}
              keeps_objects: {type: boolean, description: "True if the objects stay on their claims. Otherwise the unit waits for a permission if it would lose objects."}
        begins_freeze: {type: boolean, description: "True if the window changes to `never`."}
        ends_freeze: {type: boolean, description: "True if the window changes from `never`."}
    DeploymentSummary:
      type: object
      description: "A short form of a deployment, returned with `view=summary`."
      required: [key, state, package_name, class_key, clusters, resource_version]
      properties:
        key: {type: string}
        state: {type: string, enum: [running, moving, degraded, down, unconfirmed], description: "The overall state. `running`: it runs as requested. `moving`: it is changing and needs no help. `degraded`: something is wrong or needs a user's action, though part of it may run. `down`: in at least one cluster, nothing is running or starting. `unconfirmed`: it was running when its clusters were last reachable."}
        why: {type: string, description: "A sentence that explains the state. Absent if the state is `running`."}
        package_name: {type: string}
        class_key: {type: string}
        clusters:
          type: array
          description: "The clusters in which the deployment is placed or, if it is not placed anywhere, the clusters that it targets."
          items: {type: string}
        revision: {type: integer, description: "The revision that is running or being rolled out. Absent if there is none yet."}
        group: {type: string, description: "The deployment's `rollout.group`. The members of a group share their revisions and their rollout."}
        package_version: {type: string, description: "The version that the deployment is pinned to. Absent if it has none."}
        protected: {type: boolean}
        pinned_to: {type: integer, description: "The revision that a rollback restored. The deployment keeps the class and the functions of that revision, even if its package changes, until the deployment is applied again. Absent if the deployment is not pinned."}
        rolled_back: {$ref: "#/components/schemas/AutomaticRollback"}
        stranded: {type: boolean, description: "True if the deployment should leave a cluster, but no other cluster is eligible."}
        sites: {$ref: "#/components/schemas/SiteCounts"}
        paused: {type: boolean, description: "True if the state is `degraded` only because a user has paused the rollout."}
        awaits_approval: {type: boolean, description: "True if the rollout waits for an approval. The state is then `degraded`, because a user must act, but nothing has failed."}
        since: {type: string, format: date-time, description: "When the deployment entered this state. Absent if unknown."}
        resource_version: {type: integer}
    AutomaticRollback:
      type: object
      description: "A rollback that no user asked for. It needs attention until a user changes the deployment, another member of its group, or its package."
      required: [revision, at, cause]
      properties:
        revision: {type: integer, description: "The revision that was given up."}
        at: {type: string, format: date-time}
        cause: {type: string, description: "A text for people that names the revision, its failure, and where that happened."}
        cluster: {type: string, description: "A cluster in which the revision failed. Absent if unknown."}
    ResourceNode:
      type: object
      description: "A resource in a tree, with everything that runs for it as its descendants."
      required: [kind]
      properties:
        kind: {type: string, enum: [package, class, deployment, cluster, unit, function, data grid, volume, objects]}
        name: {type: string, description: "The name of the resource. Absent for the kinds `data grid` and `objects`."}
        state:
          type: string
          enum: [running, moving, degraded, down, unconfirmed, healthy, unhealthy, unknown]
          description: "The state of the resource. A cluster is `healthy`, `degraded`, `unhealthy` or `unknown`. The other kinds use the states of `DeploymentSummary`. Absent if the state is not known. For example, while a unit is down, only its failing part has a state."
        why: {type: string, description: "The reason for the state."}
        detail: {type: string, description: "A human-readable description of the resource."}
        since: {type: string, format: date-time}
        replicas:
          type: object
          description: "The pod counts of a function. Present only if the request asked for them and Kubernetes responded."
          required: [ready, desired]
          properties:
            ready: {type: integer}
            desired: {type: integer}
        warns: {type: boolean, description: "True if the resource is a degraded unit whose verdict is `Warning`."}
        in_data_grid: {type: boolean, description: "True if the resource is a function that runs as a module in the data grid."}
        broken: {type: boolean, description: "True if the resource or one of its descendants needs attention."}
        rollout:
          type: object
          description: "The progress of a rollout. Present only on a deployment whose rollout is in progress."
          required: [revision, phase, steps]
          properties:
            revision: {type: integer}
            phase: {type: string}
            group: {type: string, description: "The group whose rollout this is. Each member in the tree has the same rollout. Absent if the deployment is in no group."}
            members: {type: array, items: {type: string}, description: "The keys of that group's members, sorted."}
            reason: {type: string, description: "As in the deployment's `rollout_status`."}
            message: {type: string}
            steps:
              type: array
              items:
                type: object
                required: [cluster, stage]
                properties:
                  cluster: {type: string}
                  stage: {type: string, enum: [new, soaking, failed, moving, next, old, empty, behind], description: "The progress in this cluster. `new`: it runs the new revision. `soaking`: it does, and its wave has yet to pass its soak and check. `failed`: the new revision is down, was rejected or fails its check. `moving`: the new revision is starting. `next`: the cluster is in the next wave. `old`: it keeps an earlier revision until a later wave. `empty`: it has no unit until a later wave. `behind`: it is offline, and gets the revision after it returns."}
                  wave: {type: integer, description: "The place of the cluster's wave among those that are still to start, from 1. Absent if it waits for no wave."}
                  canary: {type: boolean, description: "True if `rollout.canary` names the cluster."}
        children:
          type: array
          description: "The resources below this one, those in the worst state first."
          items:
            $ref: '#/components/schemas/ResourceNode'
        omitted: {type: integer, description: "The number of children that are not listed."}
    Trends:
      type: object
      description: "The control plane's metrics for the last hour, combined over its nodes."
      required: [minutes]
      properties:
        minutes:
          type: array
          description: "One entry for each of the last 60 minutes, oldest first. A value is absent if no node has data for it."
          items:
            type: object
            required: [at]
            properties:
              at: {type: string, format: date-time}
              units_running: {type: integer, description: "The number of running units at the end of the minute, excluding units in unhealthy clusters."}
              changes_per_second: {type: number, description: "The rate of writes, both by clients and by the leader's orchestration."}
              latency_ms: {type: number, description: "The 99th percentile of the latency of requests for documents, in milliseconds. Requests that wait for an outcome are excluded."}
              crm_calls_per_second: {type: number}
              edits: {type: integer, description: "The number of requests that changed a package, deployment or cluster."}
              partial: {type: boolean, description: "True if some nodes have no data for this minute, so the rates may be too low."}
        missing:
          type: array
          description: "The nodes that could not be queried."
          items: {type: string}
        only: {type: string, description: "The name of the only node that the values cover. Present only if the nodes store their state in etcd, in which case they cannot query each other."}
    DrainPlan:
      type: object
      description: "The predicted result of draining a cluster."
      required: [id, would, moves, omitted]
      properties:
        id: {type: string, description: "The name of the cluster."}
        would: {type: string, description: "What the request would do to the cluster's document."}
        omitted: {type: integer, description: "The number of deployments that were not evaluated because there are too many."}
        moves:
          type: array
          description: "One entry for each deployment that has units in the cluster."
          items:
            type: object
            required: [deployment, to]
            properties:
              deployment: {type: string}
              to:
                type: array
                description: "The clusters that would take over. Empty if the deployment cannot leave, or if it needs no additional cluster."
                items: {type: string}
              stays: {type: string, description: "Why the deployment cannot leave the cluster. Absent if it can."}
              stops: {type: boolean, description: "True if the deployment runs at every site, so that its unit there ends and no other cluster takes over."}
    Session:
      type: object
      description: "The caller's identity and permissions."
      required: [principal, role, needs]
      properties:
        principal: {type: string, description: "The caller's identity. Empty if callers are not authenticated."}
        role: {type: string, description: "The caller's highest role that applies to all projects."}
        signed_in: {type: boolean, description: "True if a browser cookie identifies the caller. The session lasts until the caller signs out."}
        projects:
          type: array
          description: "The projects in which the caller has a role. Present only if the caller has no role that applies to all projects. Other projects are then hidden from the caller."
          items: {type: string}
        needs:
          type: object
          description: "Maps each kind of resource that the caller may not change, such as `clusters`, to the role required to change it."
          additionalProperties: {type: string}
        needs_in:
          type: object
          description: "The same for each project in which the caller has a role of its own, and under `*` for any other project. The kind `releases` stands for protected deployments. Absent if roles are not enforced."
          additionalProperties: {type: object, additionalProperties: {type: string}}
    PlatformSummary:
      type: object
      required: [failover, backup]
      properties:
        failover:
          type: object
          required: [braked]
          properties:
            braked: {type: boolean, description: "True if failover is suspended because most clusters appear to be lost. No deployment is evicted from its clusters during that time."}
            since: {type: string, format: date-time, description: "When failover was suspended."}
            message: {type: string}
        backup:
          type: object
          required: [scheduled, destinations]
          properties:
            scheduled: {type: boolean, description: "True if backups are created automatically."}
            destinations:
              type: array
              description: "The locations where backups are stored. If empty, no backup can be created."
              items: {type: string}
            cluster_id: {type: string, description: "The ID of this control plane, which is recorded in its backups."}
            newest_at: {type: string, format: date-time, description: "When the newest backup of this control plane was created."}
            newest_bytes: {type: integer, description: "The size of the newest backup, in bytes."}
            next_at: {type: string, format: date-time, description: "When the next scheduled backup is due. Absent if it is due now."}
            running:
              $ref: '#/components/schemas/RunningBackup'
            last_error: {type: string, description: "Why backups are failing, or why their state is unknown."}
            failing_since: {type: string, format: date-time}
    Deletion:
      type: object
      required: [message, id, deleted_envs]
      properties:
        message: {type: string}
        id: {type: string}
        cluster: {type: string, description: "The cluster named in the request. Absent if the request named none."}
        deleted_envs:
          type: array
          description: "The clusters from which the deployment is being deleted."
          items: {type: string}
    DeletionPlan:
      type: object
      description: "The predicted result of a deletion."
      required: [id, would, deployments, omitted, units, clusters]
      properties:
        id: {type: string}
        would: {type: string, enum: [delete]}
        deployments:
          type: array
          description: "The deployments that would be deleted together with the package."
          items: {type: string}
        omitted: {type: integer, description: "The number of further deployments that would be deleted but are not listed."}
        units: {type: integer, description: "The number of units that would be stopped. When a cluster is deleted, its units are only forgotten, and keep running there."}
        claims: {type: array, items: {type: string}, description: "The persistent volume claims of those units. The claims and the objects on them are kept."}
        clusters:
          type: array
          description: "The clusters that run those units."
          items: {type: string}
        offline: {type: array, items: {type: string}, description: "Those of the clusters that don't answer. The deletion ends only when they have returned."}
        publications: {type: array, items: {type: string}, description: "The publications that would be deleted with their histories, each as `DEPLOYMENT/NAME`."}
        message: {type: string, description: "Additional information about the deletion."}
    PackageSummary:
      type: object
      description: "A short form of a package, returned with `view=summary`."
      required: [name, version, resource_version, classes, functions, dependencies, deployments]
      properties:
        name: {type: string}
        version: {type: string, nullable: true}
        disabled: {type: boolean}
        resource_version: {type: integer}
        updated_at: {type: string, format: date-time}
        classes:
          type: array
          description: "The keys of the package's classes."
          items: {type: string}
        functions: {type: integer, description: "The number of functions in the package."}
        dependencies:
          type: array
          items: {type: string}
        deployments: {type: integer, description: "The number of deployments of the package."}
    Mappings:
      type: object
      required: [deployment_key, cluster_ids, env_ids]
      properties:
        deployment_key: {type: string}
        cluster_ids:
          type: object
          description: "Maps the name of each cluster to the ID by which its CRM knows the deployment's unit."
          additionalProperties: {type: string}
        env_ids:
          type: object
          description: "The same as `cluster_ids`."
          additionalProperties: {type: string}
    Package:
      type: object
      required: [name]
      description: 'A package defines classes and the functions that they use. Nothing runs until a deployment names one of its classes. A change to a package reaches every deployment that uses the changed part.'
      properties:
        resource_version:
          type: integer
          readOnly: true
          description: 'The index of the last change to this document. It is also the value of the `ETag` header.'
        generation:
          type: integer
          readOnly: true
          description: 'A counter that starts at 1 and goes up each time the desired state changes.'
        created_at:
          type: string
          format: date-time
          readOnly: true
          description: 'The time when the document was created.'
        updated_at:
          type: string
          format: date-time
          readOnly: true
          description: 'The time when the document was last changed.'
        project:
          type: string
          readOnly: true
          description: 'The project that the document belongs to. It is absent for the default project.'
        by:
          type: string
          readOnly: true
          description: 'The caller whose request created the current generation, such as `token:ID` or `local:UID`. It is absent if the caller is unknown.'
        by_name:
          type: string
          readOnly: true
          description: 'The name that the caller had at that time, if any. Several callers can have the same name.'
        name:
          type: string
          description: 'The name of the package, unique across all projects. It has at most 253 letters, digits, `.`, `_` and `-`. To be deployed, it must begin with a letter or digit, and `PACKAGE.CLASS` must have at most 63 characters.'
          x-change: identity
        version:
          type: string
          nullable: true
          description: 'The version of this content, such as `1.4.0`. A plain write may change the content and keep the version. `apply --version` sets it, and also stores the content as an immutable version that deployments can pin. Constraints compare it for the deployments that follow the package.'
          x-change: nothing
        metadata:
          type: object
          description: 'Information about the package for its users. It does not change what runs.'
          x-change: nothing
          properties:
            author:
              type: string
              nullable: true
              description: 'Has no effect. It is stored to name the author of the package, in one line of text.'
            description:
              type: string
              nullable: true
              description: 'Has no effect. It is stored to explain the package to its users.'
            tags:
              type: array
              description: 'Words by which you can filter the list of packages. A package can have up to 1,000 tags of at most 128 bytes each.'
              items: {type: string}
            created_at:
              type: string
              format: date-time
              description: 'Has no effect. It is stored as you write it, and must be an RFC 3339 time such as `2026-03-27T15:04:05Z`. The control plane records its own time in the package''s top-level `created_at`.'
            updated_at:
              type: string
              format: date-time
              description: 'Has no effect. It is stored as you write it, and must be an RFC 3339 time such as `2026-03-27T15:04:05Z`. The control plane records its own time in the package''s top-level `updated_at`.'
        dependencies:
          type: array
          description: 'Other packages that must already exist, each as `NAME` or as `NAME@RANGE`, such as `codec@^1.2`. With a range, each cluster gets this package only once the deployments of the dependency there run a version that fits. Dependencies must not form a cycle. Deleting a package is refused while another package, or one of its kept versions, depends on it. A dependency does not import anything: a class can bind only the functions of its own package.'
          x-change: nothing
          items: {type: string}
        disabled:
          type: boolean
          description: 'If true, the package''s deployments are frozen: no unit is created, changed or moved, and they report `PackageDisabled`. Units that already run keep running. Changes that you make in the meantime take effect when you enable the package again. While the package has a protected deployment, a write that omits the field keeps it, and a change needs the releaser role.'
          x-change: nothing
        classes:
          type: array
          description: 'The classes of the package, at most 1,000. A class is a type of object together with the methods that callers can invoke on it. Removing a class that is still deployed is refused unless you use `--force`.'
          items:
            $ref: '#/components/schemas/Class'
        functions:
          type: array
          description: 'The functions of the package, at most 10,000. A function is a container image or a WebAssembly module. It runs in each deployment of a class that binds it.'
          items:
            $ref: '#/components/schemas/Function'
        deployments:
          type: array
          description: 'Deployments to apply together with the package, at most 1,000. Here they can leave out `package_name`. Each is stored as a document of its own, so this list is empty in the stored package.'
          items:
            $ref: '#/components/schemas/Deployment'
    Class:
      type: object
      required: [key]
      description: 'A class is a type of object together with the methods that callers can invoke on it.'
      properties:
        key:
          type: string
          description: 'The name of the class, unique within the package, made of letters, digits, `.`, `_` and `-`. To be deployed, it must end with a letter or digit, and `PACKAGE.CLASS` must have at most 63 characters. Changing the key creates a new class, so its deployments start without the old objects, even on a volume.'
          x-change: grid
        description:
          type: string
          nullable: true
          description: 'Has no effect. It is stored to explain the class to its users.'
          x-change: nothing
        state_spec:
          type: object
          nullable: true
          description: 'How the class stores its objects. Every class has a data grid, even without this field. The control plane assumes that a class has no objects if three things hold: this field is absent; the class has methods, all `stateless`; and the deployment names no `odgm.collections`. It then replaces the data grid without asking for permission.'
          properties:
            consistency_model:
              type: string
              enum: [NONE, READ_YOUR_WRITE, BOUNDED_STALENESS, STRONG]
              description: 'With `STRONG`, a deployment counts as available only while a majority of its clusters are up, so the control plane chooses an odd number of clusters, at least 3. A new `STRONG` deployment in a single cluster also gets the shard type `raft` by default, unless it is on a volume. `NONE` needs only one cluster to be up, and `READ_YOUR_WRITE` and `BOUNDED_STALENESS` act like `NONE`.'
              x-default: '`NONE`'
              x-change: placement
            persistent:
              type: boolean
              description: 'Whether the objects are on a volume, where they survive a restart of the data grid. With `true`, a new deployment runs in one cluster, or at each site with `placement.everywhere`, and waits until it has its volume. With `false`, the objects are in memory. The condition `Persistent` says where they are, and why. Turning this on does not move an existing deployment to a volume. Turning it off leaves the objects behind on the volume, so that change waits for permission.'
              x-default: 'a volume for a new deployment of a class with objects, if it runs at every site, or without failover in one cluster whose Kubernetes is accessible and has a default storage class; otherwise memory'
              x-change: grid
            serialization_format:
              type: string
              description: 'Has no effect. It is stored, and `apply` warns about it.'
              x-change: nothing
            default_provider:
              type: string
              description: 'Has no effect. It is stored, and `apply` warns about it.'
              x-change: nothing
            key_specs:
              type: array
              description: 'Has no effect. It is stored to list the keys of an object''s state, but objects are not checked against it.'
              x-change: nothing
              items:
                type: object
                required: [name, key_type]
                properties:
                  name:
                    type: string
                    description: 'Has no effect. It is stored as the name of the key.'
                  key_type:
                    type: string
                    description: 'Has no effect. It is stored as the type of the key, and can be any line of text.'
        options:
          type: object
          description: 'Settings for the data grid of every deployment of the class, as names and text values, such as `{offload_max_pool_size: "32"}`. A deployment''s `odgm.options` override them by name. Changing `storage_path` or `storage_backend` makes the objects on a volume unreachable.'
          x-change: grid
          additionalProperties: {type: string}
        function_bindings:
          type: array
          description: 'The methods of the class, at most 1,000. Each binding gives a method a name and says which function serves it. Adding or removing a binding replaces the data grid, but changing their order does not.'
          items:
            $ref: '#/components/schemas/FunctionBinding'
    FunctionBinding:
      type: object
      required: [name, function_key]
      description: 'A binding makes a function callable as a method of a class.'
      properties:
        name:
          type: string
          description: 'The name by which callers invoke the method, unique within the class. It has at most 253 letters, digits, `.`, `_` and `-`.'
          x-change: grid
        function_key:
          type: string
          description: 'The `key` of the function that serves the method. The function must be in the same package. Several bindings can name the same function.'
          x-change: grid
        access_modifier:
          type: string
          enum: [PUBLIC, INTERNAL, PRIVATE]
          default: PUBLIC
          x-default: '`PUBLIC`'
          description: 'Has no effect. `PUBLIC`, `INTERNAL` and `PRIVATE` are stored, but anyone who can reach the gateway can call the method.'
          x-change: nothing
        stateless:
          type: boolean
          description: 'If true, callers invoke the method on the class, without an object. If false, each call names the object that the method works on.'
          x-change: grid
        parameters:
          type: array
          description: 'Has no effect. It is stored to list the names of the method''s parameters, but calls are not checked against it.'
          x-change: nothing
          items: {type: string}
    Function:
      type: object
      required: [key]
      description: 'A function is code that a cluster can run: a container image or a WebAssembly module.'
      properties:
        key:
          type: string
          description: 'The name of the function, unique within the package. Bindings and deployments refer to it as `function_key`. It has at most 253 letters, digits, `.`, `_` and `-`.'
          x-change: grid
        function_type:
          type: string
          enum: [BUILTIN, CUSTOM, MACRO, LOGICAL, WASM]
          description: 'Has no effect. `BUILTIN`, `CUSTOM`, `MACRO`, `LOGICAL` and `WASM` are stored, but only `provision_config` decides whether a container or a module runs.'
          x-default: '`CUSTOM`'
          x-change: nothing
        description:
          type: string
          nullable: true
          description: 'Has no effect. It is stored to explain the function to its users.'
          x-change: nothing
        provision_config:
          $ref: '#/components/schemas/ProvisionConfig'
        config:
          type: object
          description: 'Environment variables for the function''s container, such as `{LOG_LEVEL: debug}`; a WebAssembly module does not get them. A name can have any printable ASCII characters except `=`. Everyone who can read the package can read the values, so put passwords in `secrets`.'
          x-change: functions
          additionalProperties: {type: string}
        secrets:
          $ref: '#/components/schemas/Secrets'
        pull_secrets:
          $ref: '#/components/schemas/PullSecrets'
    Secrets:
      type: array
      maxItems: 32
      description: 'Up to 32 Kubernetes Secrets whose keys become environment variables of the function''s container. A WebAssembly module or a function on Knative cannot have any. The name `db` means the Secret `oaas.web.db` in the project `web`, and `oaas.default.db` in the default project. Create that Secret in the CRM''s namespace of each cluster. A Secret later in the list overrides an earlier one, and `config` overrides both. A list in `env_overrides` adds to the function''s list.'
      x-change: functions
      items:
        type: string
        description: 'The short name of a Secret, with at most 63 lower-case letters, digits and `-`. It must not begin or end with `-`.'
    PullSecrets:
      type: array
      maxItems: 32
      description: 'Kubernetes Secrets with the registry credentials for pulling the function''s image, at most 32. They are used in place of those of the service account. Names and limits are the same as for `secrets`: in the project `web`, `registry` means the Secret `oaas.web.registry`.'
      x-change: functions
      items:
        type: string
        description: 'The short name of a Secret, with at most 63 lower-case letters, digits and `-`. It must not begin or end with `-`.'
    ProvisionConfig:
      type: object
      nullable: true
      description: 'What a function runs, with which resources, and in how many pods. A function needs `container_image` or `wasm_module_url` to run. A module ignores all other fields here except `wasm_fuel`. In `env_overrides`, a field that is left out keeps the function''s own value. There, `max_concurrency: 0` and `need_http2: false` count as left out.'
      x-change: functions
      properties:
        container_image:
          type: string
          nullable: true
          description: 'The container image that the function runs, such as `ghcr.io/me/web:1.4`. After a change, the old pods keep serving until the new ones are ready. Switching between an image and a module replaces the data grid.'
        wasm_module_url:
          type: string
          nullable: true
          description: 'The address of a WebAssembly module, which the data grid downloads at each start and runs in place of a container. It begins with `http://`, `https://`, `oci://`, `oci+http://`, or `file://` for a file in the data grid''s pod. With `oprc-pm apply` you can also give a path relative to your YAML file, such as `./dist/counter.wasm`, and the command uploads that module (up to 64 MiB).'
          x-change: grid
        port:
          type: integer
          nullable: true
          description: 'The TCP port on which the function''s container listens, from 1 to 65535.'
          x-default: '80, or 8080 on Knative'
        max_concurrency:
          type: integer
          description: 'The largest number of requests that one pod handles at the same time; 0 sets no limit. Only Knative uses it. Without Knative, a change restarts nothing.'
          x-default: '0'
        need_http2:
          type: boolean
          description: 'If true, the function''s pods get the annotation `oaas.io/http2`, or `networking.knative.dev/http2` on Knative, for other tools to read. The platform itself calls the function in the same way with either value.'
        cpu_request:
          type: string
          nullable: true
          description: 'The CPU that Kubernetes reserves for each pod of the function, in cores, such as `"2"` or `500m` (half a core). It must not exceed `cpu_limit`. If `env_overrides` sets a request above the limit but no new limit, the limit is raised to match.'
        memory_request:
          type: string
          nullable: true
          description: 'The memory that Kubernetes reserves for each pod of the function, such as `256Mi` or `1Gi`. It must not exceed `memory_limit`. If `env_overrides` sets a request above the limit but no new limit, the limit is raised to match.'
        cpu_limit:
          type: string
          nullable: true
          description: 'The most CPU that each pod of the function can use, in cores, such as `"2"` or `500m` (half a core). If `env_overrides` sets a limit below the request but no new request, the request is lowered to match.'
        memory_limit:
          type: string
          nullable: true
          description: 'The most memory that each pod of the function can use, such as `512Mi` or `1Gi`; Kubernetes kills a container that uses more. `512m` is refused, because `m` means thousandths of a byte. If `env_overrides` sets a limit below the request but no new request, the request is lowered to match.'
        min_scale:
          type: integer
          nullable: true
          description: 'The number of pods that the function runs in each cluster; `nfr_requirements.min_throughput_rps` can raise it. This field overrides the deployment''s `replicas.target` and `replicas.min`, and must not exceed `max_scale`. On Knative it is only the minimum, and a change restarts the pods. Without Knative, 0 means that the function does not run.'
          x-default: 'the deployment''s `replicas.target` or `replicas.min`, otherwise 1 (Knative may scale to 0)'
          x-change: scale
        max_scale:
          type: integer
          nullable: true
          description: 'The largest number of pods that the function can have in each cluster. Only Knative adds pods under load. On Knative, changing this field restarts the pods. Without Knative, it only limits the number of pods that `replicas` and `nfr_requirements.min_throughput_rps` ask for.'
          x-default: 'the deployment''s `replicas.max`, otherwise no limit'
          x-change: scale
        wasm_fuel:
          type: integer
          format: int64
          description: 'The most work that one invocation of a WebAssembly module can do, in units of about one instruction. An invocation that uses up its fuel fails. For a container, this field is ignored, and changing it restarts nothing.'
          x-default: '1000000000'
          x-change: grid
    FunctionDeployment:
      type: object
      required: [function_key]
      description: 'One deployment''s own definition of a function. It replaces the definition in the package, and inherits nothing from it.'
      properties:
        function_key:
          type: string
          description: 'The `key` of the function, as the class''s bindings name it. If the list has the same key twice, the first entry is used.'
          x-change: grid
        description:
          type: string
          description: 'Has no effect. It is stored to explain the function to its users.'
          x-change: nothing
        available_location:
          type: string
          description: 'Has no effect. It is stored and sent to the CRM, which does not use it. To choose clusters, use `target_envs` or `placement`.'
          x-change: nothing
        qos_requirement:
          type: object
          description: 'Has no effect. It is stored, and `apply` warns about it. Use the deployment''s `nfr_requirements` instead.'
          x-change: nothing
          properties:
            throughput:
              type: integer
              description: 'Has no effect. Use `nfr_requirements.min_throughput_rps` instead.'
            availability:
              type: number
              description: 'Has no effect. If you write `qos_requirement`, this field is required and must be between 0 and 1. Use `nfr_requirements.availability` instead.'
        provision_config:
          $ref: '#/components/schemas/ProvisionConfig'
        config:
          type: object
          description: 'Environment variables for the function''s container, such as `{LOG_LEVEL: debug}`; a WebAssembly module does not get them. They replace all of the function''s `config` in the package. Everyone who can read the deployment can read the values, so put passwords in `secrets`.'
          x-change: functions
          additionalProperties: {type: string}
        secrets:
          $ref: '#/components/schemas/Secrets'
        pull_secrets:
          $ref: '#/components/schemas/PullSecrets'
    Requirements:
      type: object
      description: 'The availability and throughput that the deployment needs. The control plane uses them to choose the number of clusters and pods. It does not measure whether they are met.'
      properties:
        min_throughput_rps:
          type: integer
          nullable: true
          description: 'The requests per second that each function must be able to serve in all clusters together, at least 1. The control plane divides it by the number of clusters and by the setting `crm.planning.replica_throughput` (100 by default), and runs at least that many pods in each cluster, up to `max_scale`. For example, 500 in two clusters gives each function 3 pods in each cluster.'
          x-change: scale
        availability:
          type: number
          nullable: true
          description: 'The share of the time for which the deployment should be available, as a fraction (`0.999`) or, above 1 and up to 100, as a percentage (`99.9`). The control plane chooses as many clusters as it needs to reach this value. The value does not affect the number of clusters if `placement.clusters` is set, if the objects are on a volume, or if `target_envs` names only clusters.'
          x-default: 'the setting `crm.planning.availability` (0.99)'
          x-change: placement
        cpu_utilization_target:
          type: number
          nullable: true
          description: 'Has no effect. It is stored and sent to the CRM, but the platform''s CRM drops it. It must be a fraction, or a percentage above 1 and up to 100.'
          x-change: nothing
    Telemetry:
      type: object
      description: 'OpenTelemetry settings for the data grid and the functions'' containers, which get them as `OTEL_` environment variables. The CRM''s own settings name the collector that receives the data.'
      x-default: 'the CRM''s setting `OPRC_CRM_OTEL_ENABLED` decides'
      x-change: grid
      properties:
        enabled:
          type: boolean
          description: 'If true, the data grid and the functions are told to export telemetry. If false, they are not, whatever the CRM''s own settings say.'
          x-default: 'true if `telemetry` is present'
        traces:
          type: boolean
          description: 'If true, traces are exported. It sets the variable `OTEL_TRACES_ENABLED`.'
          x-default: 'true'
        metrics:
          type: boolean
          description: 'Has no effect. The platform''s CRM does not pass it on to the pods, but a change still replaces the data grid.'
        logs:
          type: boolean
          description: 'If true, logs are exported. It sets the variable `OTEL_LOGS_ENABLED`.'
        sampling_rate:
          type: number
          description: 'The fraction of traces that are recorded, from 0 (none) to 1 (all).'
          x-default: '0.1'
        service_name:
          type: string
          description: 'The service name under which the data grid and all functions report. It sets the variable `OTEL_SERVICE_NAME`.'
          x-default: 'the unit''s id, with `-odgm` added for the data grid'
        resource_attributes:
          type: object
          description: 'Attributes that are added to all exported data, such as `{team: web}`. A name must not contain `,` or `=`. In a value, write a comma as `%2C`.'
          additionalProperties: {type: string}
    Methods:
      type: object
      description: "The methods of a deployment, returned with `view=methods`."
      required: [methods]
      properties:
        methods:
          type: array
          items:
            type: object
            properties:
              name: {type: string}
              stateless: {type: boolean, description: "True if the method is called without an object."}
              gateway_path: {type: string, description: "The path at which the platform's gateway accepts a POST that calls the method in partition 0. Replace `ID` with the ID of the object."}
              gateway_url: {type: string, description: "The full URL of `gateway_path`. Absent if no gateway is configured."}
              waits: {type: boolean, description: "True if the method does not run yet, because it comes with a change that has not reached the data grid."}
    ObjectPage:
      type: object
      description: "A page of a deployment's objects, ordered by collection, partition and ID."
      required: [objects, collections]
      properties:
        objects:
          type: array
          items:
            type: object
            required: [id, collection, partition, entry_count, version]
            properties:
              id: {type: string}
              collection: {type: string}
              partition: {type: integer}
              entry_count: {type: integer, format: int64, description: "The number of entries (keys with values) in the object."}
              version: {type: integer, format: int64, description: "A counter of the object's changes."}
        next_cursor: {type: string, description: "The `cursor` for the next page. Absent on the last page. The last page may be empty."}
        collections:
          type: array
          description: "All collections of the deployment's running data grids."
          items:
            type: object
            required: [name, partitions]
            properties:
              name: {type: string}
              partitions: {type: integer, description: "The number of partitions in the collection."}
    Object:
      type: object
      description: "An object of a class. Each of its entries (a key with a value) appears in exactly one of `entries`, `text`, `base64` and `crdt_maps`."
      required: [id]
      properties:
        id: {type: string}
        collection: {type: string, description: "The collection that holds the object. Absent for the deployment's first collection."}
        partition: {type: integer, description: "The partition that holds the object. Absent for partition 0."}
        entries: {type: object, additionalProperties: {}, description: "The entries whose values are compact JSON."}
        text: {type: object, additionalProperties: {type: string}, description: "The entries whose values are other readable text."}
        base64: {type: object, additionalProperties: {type: string, format: byte}, description: "The entries whose values are binary data, encoded in base64."}
        crdt_maps: {type: object, additionalProperties: {type: string, format: byte}, description: "The entries whose values have the platform's type `CRDT_MAP`, encoded in base64."}
        exact_id: {type: boolean, description: "True if a module has used an id that the data grid's API would refuse or put in lower case. An import skips the object, and a restore writes it."}
        hidden: {type: boolean, description: "True if the id was deleted and has entries again. A module reads them, but the gateway does not. An import skips the object, and a restore writes it."}
        triggers:
          type: object
          description: "The calls that the data grid makes when something happens to the object. Absent if none are stored."
          properties:
            func_trigger:
              type: object
              description: "The calls to make after a method completes or fails, keyed by the name of the method."
              additionalProperties:
                type: object
                properties:
                  on_complete: {$ref: '#/components/schemas/TriggerTargets'}
                  on_error: {$ref: '#/components/schemas/TriggerTargets'}
            data_trigger:
              type: object
              description: "The calls to make after an entry is created, updated or deleted, keyed by the entry's key."
              additionalProperties:
                type: object
                properties:
                  on_create: {$ref: '#/components/schemas/TriggerTargets'}
                  on_update: {$ref: '#/components/schemas/TriggerTargets'}
                  on_delete: {$ref: '#/components/schemas/TriggerTargets'}
    TriggerTargets:
      type: array
      description: "The method calls that a trigger makes."
      items:
        type: object
        required: [cls_id, fn_id]
        properties:
          cls_id: {type: string, description: "The collection to call."}
          partition_id: {type: integer, description: "The partition to call. Absent for partition 0."}
          object_id: {type: string, description: "The ID of the object to call. Absent for a stateless method."}
          fn_id: {type: string, description: "The name of the method to call."}
          req_options: {type: object, additionalProperties: {type: string}, description: "The options to pass with the call."}
    ImportResult:
      type: object
      required: [written, unchanged, failed, data_grids]
      properties:
        written: {type: integer, description: "The number of objects that were written."}
        unchanged: {type: integer, description: "The number of objects that already existed with the same contents."}
        failed:
          type: array
          description: "The objects that were not stored as sent."
          items:
            type: object
            required: [id, collection, partition, reason, message]
            properties:
              id: {type: string}
              collection: {type: string}
              partition: {type: integer}
              reason: {type: string, enum: [differs, hidden, too_large, refused], description: "Why the object was not imported. `differs`: it exists with different contents. `hidden`: its ID was deleted, and the data grid hides that ID permanently. `too_large`: one of its entries exceeds the data grid's request size limit. `refused`: the data grid rejected it for another reason."}
              message: {type: string}
        data_grids: {type: string, description: "An opaque value that changes when one of the deployment's data grids restarts. If it differs between two batches of an import, the objects of the earlier batches may have been lost."}
    FunctionRestart:
      type: object
      description: "The progress of a restart of a deployment's functions."
      required: [state, clusters]
      properties:
        state: {type: string, description: "The overall state, which is the state of the cluster that is furthest from `done`."}
        clusters:
          type: array
          items:
            type: object
            required: [cluster, state]
            properties:
              cluster: {type: string}
              state: {type: string, description: "The state of the restart in this cluster. `failed`: the cluster did not accept the restart, or cannot report its progress. `restarting`: the restart is in progress. `done`: all pods are new and ready, and the old pods are gone. `no_pods`: all functions are WebAssembly modules, so there is nothing to restart."}
              old_pods: {type: boolean, description: "True if a pod from before the last restart may still answer calls."}
              message: {type: string, description: "Why the restart failed, or what it is waiting for."}
    Logs:
      type: object
      properties:
        lines:
          type: array
          description: "The log lines, sorted by time."
          items:
            type: object
            properties:
              time: {type: string, format: date-time}
              cluster: {type: string}
              pod: {type: string}
              text: {type: string}
        notes: {type: array, items: {type: string}, description: "Messages that explain why the lines of a pod or cluster are missing."}
        next: {type: string, description: "Pass this value as `after` in the next request to get only newer lines."}
    Volume:
      type: object
      description: 'The volume for the objects of a class, see `state_spec.persistent`; it outlives the deployment. If you set this field, even to `{}`, the deployment waits until its cluster can provide a volume instead of starting in memory. It is refused for a deployment in several clusters, unless that has `placement.everywhere`, which gives each site a volume of its own.'
      x-default: 'for a class on a volume, 10Gi of the cluster''s default storage class'
      x-change: nothing
      properties:
        size:
          type: string
          description: 'The minimum size of the volume, such as `20Gi`, and at least `1Mi`. A volume never shrinks, and it grows only if its storage class allows that. If the volume cannot grow, the rollout fails, but the deployment keeps running. Some storage classes, such as `local-path`, ignore the size.'
          x-default: '`10Gi`'
        storage_class:
          type: string
          description: 'The Kubernetes storage class of the volume, as `kubectl get storageclasses` lists it. It must support the access mode `ReadWriteOncePod`. An existing volume cannot change its storage class. If you name another one, the objects stay available, but each rollout fails until you correct the name.'
          x-default: 'the cluster''s default storage class'
        sync:
          type: string
          enum: [always, periodic]
          description: 'When the writes reach the disk. With `always`, each write does before it is acknowledged, so a power cut loses none. `periodic` syncs once a second, which is faster on a slow disk. It has no effect without a guard.'
          x-default: '`always`'
          x-change: grid
    UnitVolume:
      type: object
      description: 'The place on disk where a unit''s data grid keeps its objects.'
      properties:
        claim:
          type: string
          description: 'The name of the PersistentVolumeClaim in the CRM''s namespace. The claim outlives the unit and the deployment.'
        path:
          type: string
          description: 'The directory in the data grid''s pod that has a folder for each partition of each collection.'
        collections:
          type: array
          description: 'The collections that the data grid stores on the volume.'
          items: {type: string}
        partitions:
          type: integer
          description: 'The number of partitions of each collection.'
        request:
          $ref: '#/components/schemas/Volume'
    DataGrid:
      type: object
      description: 'Settings for the data grid (ODGM), which stores the objects of the class and routes calls to its functions. Each cluster of the deployment runs one data grid.'
      properties:
        collections:
          type: array
          description: 'The names under which the data grid stores objects, at most 1,000. Callers use such a name in the gateway''s paths, as in `/api/class/NAME/0/objects/ID`. On a volume, removing or renaming a collection makes its objects unreachable, so such a change waits until you allow it.'
          x-default: 'one collection named `PACKAGE.CLASS`'
          x-change: grid
          items: {type: string}
        partition_count:
          type: integer
          description: 'The number of partitions into which each collection is divided, at least 1. Callers choose the partition of an object by its number, from 0, as in `/api/class/NAME/PARTITION/objects/ID`. On a volume, lowering the number makes the objects of the removed partitions unreachable, so such a change waits until you allow it.'
          x-default: '1'
          x-change: grid
        replica_count:
          type: integer
          description: 'The number of data grids that hold each partition, at least 1. A value above the number of clusters is capped at the number of clusters. On a volume, the count is always 1. With the shard type `mst`, changing the count replaces only the data grids that gain or lose a partition.'
          x-default: 'the number of clusters'
          x-change: grid
        shard_type:
          type: string
          description: 'How the data grids replicate objects: `mst` copies them between all clusters every five seconds, `raft` uses Raft consensus, and `none` does not replicate. Only `mst` keeps the objects when a deployment moves to another cluster or changes its number of clusters. The data grid treats an unknown value as `none`, and on a volume the type is always `none`.'
          x-default: '`mst`, or `raft` for a `STRONG` class in one cluster; an existing deployment keeps its default'
          x-change: grid
        options:
          type: object
          description: 'Settings for the data grid, as names and text values, such as `{offload_max_pool_size: "32"}`. They override the class''s `options` by name. On a volume, `storage_path` must be below `/data` and `storage_backend` must be `fjall`, and changing either makes the stored objects unreachable.'
          x-change: grid
          additionalProperties: {type: string}
        cpu_limit:
          type: string
          description: 'The most processor time that the data grid may use, in cores, such as `"1"` or `500m`. With at most one core, the data grid has a single thread, and on a volume it then runs a method to its end, if that method only reads and writes objects. Otherwise two calls to one object can lose an update. It has no effect without access to the cluster''s Kubernetes.'
          x-default: '`"1"` for a new deployment with a module, objects and the shard type `none`; otherwise no limit'
          x-change: grid
        memory_limit:
          type: string
          description: 'The most memory that the data grid and its modules may use, such as `2Gi`. Above that, Kubernetes restarts the data grid, which loses objects that are only in memory. It has no effect without access to the cluster''s Kubernetes.'
          x-default: 'no limit'
          x-change: grid
        zenoh_mode:
          type: string
          enum: [peer, client, router]
          description: 'How the data grid joins Zenoh, the platform''s messaging network. A `client` sends everything through the cluster''s router, a `peer` also connects directly to other peers, and a `router` also forwards messages for others. Setting `peer` where this field was absent counts as a change, although `peer` is the default.'
          x-default: '`peer`, or `client` on a volume'
          x-change: grid
        volume:
          $ref: '#/components/schemas/Volume'
        log:
          type: string
          description: 'The log level of the data grid: `error`, `warn`, `info`, `debug` or `trace`, or a filter such as `warn,openraft=error`. Avoid `info`, `debug` and `trace`, because under load they can make the data grid stop accepting writes until it restarts. With `error`, the control plane cannot verify that WebAssembly modules have loaded.'
          x-default: '`warn`'
          x-change: grid
        env_node_ids:
          type: object
          description: 'The numeric ids by which the data grids know each other, for each cluster or targeted environment, such as `{edge-1: [1], edge-2: [2]}`. A cluster''s data grid takes the first id of its list, skipping 0 and repeated ids. You rarely need to set this.'
          x-default: 'ids that the control plane generates'
          x-change: grid
          additionalProperties:
            type: array
            items: {type: integer}
    Deployment:
      type: object
      required: [key, package_name, class_key]
      not: {required: [state, clusters]} # an object with these is a DeploymentSummary
      description: 'A deployment asks the control plane to run one class of a package in one or more clusters. In each of these clusters it gets one unit, which consists of a data grid and the class''s functions.'
      properties:
        resource_version:
          type: integer
          readOnly: true
          description: 'The index of the last change to this document. It is also the value of the `ETag` header.'
        generation:
          type: integer
          readOnly: true
          description: 'A counter that starts at 1 and goes up each time the desired state changes.'
        created_at:
          type: string
          format: date-time
          readOnly: true
          description: 'The time when the document was created.'
        updated_at:
          type: string
          format: date-time
          readOnly: true
          description: 'The time when the document was last changed.'
        project:
          type: string
          readOnly: true
          description: 'The project that the document belongs to. It is absent for the default project.'
        by:
          type: string
          readOnly: true
          description: 'The caller whose request created the current generation, such as `token:ID` or `local:UID`. It is absent if the caller is unknown.'
        by_name:
          type: string
          readOnly: true
          description: 'The name that the caller had at that time, if any. Several callers can have the same name.'
        last_request:
          type: object
          readOnly: true
          required: [generation, id]
          description: 'The most recent request that created a generation of the deployment.'
          properties:
            generation:
              type: integer
              description: 'The generation that the request created.'
            id:
              type: string
              description: 'The `X-Request-Id` of the request.'
            trace_parent:
              type: string
              description: 'The W3C trace context of the request, if one was recorded.'
            promotion:
              type: string
              description: 'Set if the request was a promotion. It is for people, as in `promoted from staging`.'
        observed_generation:
          type: integer
          readOnly: true
          description: 'The newest generation that the control plane has acted on. While it is lower than `generation`, the status describes an earlier desired state.'
        deletion_requested_at:
          type: string
          format: date-time
          readOnly: true
          description: 'The time when the deletion was accepted. The deployment disappears once its last unit is removed.'
        condition:
          type: string
          enum: [PENDING, DEPLOYING, RUNNING, DOWN, DELETED]
          readOnly: true
          description: 'The worst state of any of the deployment''s clusters. `PENDING` means that a unit is not accepted yet, `DEPLOYING` that a unit is starting or the rollout is not complete, and `RUNNING` that this generation runs in every selected cluster, except those in `rollout_status.behind`. `DOWN` means that at least one selected cluster has no running unit, and `DELETED` that the deployment is being removed.'
        conditions:
          type: array
          readOnly: true
          description: 'The details of the deployment''s state, in the form of Kubernetes conditions.'
          items:
            type: object
            required: [type, status, reason, last_transition_time]
            properties:
              type:
                type: string
                description: 'The name of the condition: `Planned`, `Dispatched`, `Ready`, `Progressing`, `Reachable`, `Persistent` for a persistent class, `BackedUp` with `backup`, `GatewayReaches` while calls through a gateway fail, `Answers` while a data grid hangs or a check fails between releases, `VolumeHasRoom` while a volume is or was full, `Delivered` while a publication is stuck, `ObjectsKept` while a site has lost objects or may have, or `Replicated` if data grids should copy objects to each other.'
              status:
                type: string
                enum: ['True', 'False', Unknown]
                description: 'Whether the condition holds.'
              reason:
                type: string
                description: 'The cause of the status as one word for programs, such as `NoFit`.'
              message:
                type: string
                description: 'The cause of the status as text for people.'
              last_transition_time:
                type: string
                format: date-time
                description: 'The time when the status last changed.'
        status:
          # Without a title, generators would name this type DeploymentStatus, like the schema of that name.
          title: StatusSummary
          type: object
          readOnly: true
          description: 'A summary of where the deployment runs.'
          properties:
            replication_factor:
              type: integer
              description: 'The number of selected clusters.'
            selected_envs:
              type: array
              description: 'The names of the selected clusters.'
              items: {type: string}
            achieved_quorum_availability:
              type: number
              description: 'The availability of the selected clusters together, as a fraction. It is assumed from what their CRMs report. It is absent if the condition `Replicated` is `False`.'
            last_error:
              type: string
              description: 'The most recent error, if there is one.'
            object_places:
              type: integer
              description: 'The number of data grids that hold each object in memory. With 1, the objects are lost when that data grid''s pod stops. A larger number is verified only if the condition `Replicated` is `True`.'
            unit_reason: {type: string, description: "The `reason` of the first unit that is wanted and does not run."}
            sites: {$ref: "#/components/schemas/SiteCounts"}
            held_in:
              type: array
              description: 'The clusters that have units while a change waits because it would lose objects. `selected_envs` then names the clusters of that change.'
              items: {type: string}
        key:
          type: string
          description: 'The name of the deployment, unique across all packages and projects. It has at most 253 letters, digits, `.`, `_` and `-`.'
          x-change: identity
        package_name:
          type: string
          description: 'The name of the package that defines the class. You can leave it out in a package''s own `deployments` list. Moving a deployment to another package needs `apply --take-over` or files that describe both packages. The moved deployment starts without the old objects, even on a volume.'
          x-change: grid
        class_key:
          type: string
          description: 'The `key` of the class to run. The full name, `PACKAGE.CLASS`, must have at most 63 characters. If you change the class, the deployment starts without the old objects, even on a volume.'
          x-change: grid
        package_version:
          type: string
          description: 'Pins the deployment to a version of its package, such as `1.4.0`: it uses the class and the functions of that version, whatever the package says later. A write that omits the field keeps the stored pin, and `latest` removes it. A pinned deployment can have no `functions` of its own; use `env_overrides`. All members of a group have the same pin.'
          x-default: 'the stored pin; a new deployment follows its package'
          x-change: functions
        protected:
          type: boolean
          description: 'If true, the deployment may run in protected clusters, and only the role releaser may change it, roll it back, delete it, or use its objects. It must be pinned. A write that omits the field keeps the stored value. All members of a group are protected, or none is.'
          x-default: 'the stored value; false for a new deployment'
          x-change: placement
        target_envs:
          type: array
          description: 'The clusters or environments to run in, such as `[edge-1, production]`; an unknown name is stored with a warning. The deployment runs in each named cluster, and in as many clusters of each named environment as `placement.clusters` or `nfr_requirements.availability` requires. Objects move to a new cluster only with the shard type `mst`, and never from a volume. A change that would lose objects waits for permission.'
          x-default: 'for a new deployment without `available_envs` or `placement`, the setting `crm.default_cluster` if it is set; otherwise the control plane chooses'
          x-change: placement
          items: {type: string}
        available_envs:
          type: array
          description: 'The clusters or environments from which the control plane can choose if `target_envs` is empty. If `target_envs` is set, this list only limits which clusters can replace a named cluster that is drained or lost. Unknown names are ignored.'
          x-default: 'all clusters'
          x-change: placement
          items: {type: string}
        nfr_requirements:
          $ref: '#/components/schemas/Requirements'
        env_templates:
          type: object
          description: 'The template with which the CRM runs the functions, for each cluster or targeted environment, such as `{edge-1: k8s_deployment}`. `knative` runs them as Knative services, and `k8s_deployment`, `edge` and `dev` run them as Kubernetes Deployments. If the CRM does not know the name, it chooses a template itself.'
          x-default: 'the CRM chooses'
          x-change: grid
          additionalProperties: {type: string}
        env_overrides:
          type: object
          description: 'Function settings that differ in one cluster or targeted environment, such as `{edge-1: {provision_config: {cpu_limit: 500m}}}`. Settings that an entry leaves out keep their values. Each cluster uses only one entry. It looks first under its own name, then under the target that it stands in for, and then under its environment. An entry for an unknown cluster or function has no effect and gets a warning.'
          additionalProperties:
            type: object
            properties:
              provision_config:
                $ref: '#/components/schemas/ProvisionConfig'
              config:
                type: object
                description: 'Environment variables to add to every function''s container in this cluster or environment. They replace variables of the same name.'
                x-change: functions
                additionalProperties: {type: string}
              secrets:
                $ref: '#/components/schemas/Secrets'
              pull_secrets:
                $ref: '#/components/schemas/PullSecrets'
              functions:
                type: array
                description: 'Settings for single functions in this cluster or environment. They override the entry''s settings for all functions.'
                items:
                  type: object
                  required: [function_key]
                  properties:
                    function_key:
                      type: string
                      description: 'The `key` of the function that these settings apply to. Each key can appear only once in the list.'
                      x-change: functions
                    provision_config:
                      $ref: '#/components/schemas/ProvisionConfig'
                    config:
                      type: object
                      description: 'Environment variables to add to this function''s container in this cluster or environment. They replace variables of the same name.'
                      x-change: functions
                      additionalProperties: {type: string}
                    secrets:
                      $ref: '#/components/schemas/Secrets'
                    pull_secrets:
                      $ref: '#/components/schemas/PullSecrets'
        functions:
          type: array
          description: 'The complete list of functions to run, in place of those that the class binds in the package. An entry inherits nothing from the package, so it must repeat the image, variables and secrets, and later changes to the package''s functions do not reach it. To change only a few settings, use `env_overrides` or `replicas` instead.'
          x-default: 'the functions that the class binds, as the package defines them'
          items:
            $ref: '#/components/schemas/FunctionDeployment'
        replicas:
          type: object
          description: 'The number of pods that each function runs in each cluster. A function''s own `min_scale` and `max_scale` override it. It does not apply to the data grid or to WebAssembly modules, and on Knative a change restarts the pods.'
          x-change: scale
          properties:
            min:
              type: integer
              description: 'The number of pods of each function if `target` is not set. It must not exceed `target` or `max`.'
              x-default: '1 (Knative may scale to 0)'
            max:
              type: integer
              description: 'The largest number of pods of each function. Only Knative adds pods under load. Without Knative, this value only limits the number of pods that `min_scale` and `nfr_requirements.min_throughput_rps` ask for.'
              x-default: 'no limit'
            target:
              type: integer
              description: 'The number of pods of each function; on Knative it is the minimum. It must be between `min` and `max`.'
              x-default: 'the value of `min`'
        default_cluster:
          type: string
          readOnly: true
          description: 'The cluster that the deployment uses while it has no `target_envs`, `available_envs` or `placement`. It is taken from the setting `crm.default_cluster` when the deployment is created.'
        odgm:
          $ref: '#/components/schemas/DataGrid'
        telemetry:
          $ref: '#/components/schemas/Telemetry'
        placement:
          $ref: '#/components/schemas/Placement'
        failover:
          $ref: '#/components/schemas/Failover'
        rollout:
          $ref: '#/components/schemas/Rollout'
        rollback_on_partial:
          type: boolean
          description: 'If true, a rollout that fails in one cluster is rolled back in all clusters, whatever `rollout.on_failure` says. It has the same effect as `rollout.on_failure: rollback`.'
          x-default: 'the setting `crm.deploy.rollback_on_partial` (false)'
          x-change: nothing
        backup:
          $ref: '#/components/schemas/BackupPolicy'
        backup_status:
          type: object
          readOnly: true
          description: 'The newest backup of the objects. If each cluster has its own objects, it sums up the newest backup of each. The condition `BackedUp` says whether backups are on time. Its reason is `ObjectsBackedUp`, `ObjectBackupPinned`, `AwaitingBackup`, `ObjectBackupFailed`, `ObjectBackupOverdue`, `BackupNeedsGuard` or `NoBackupDestination`.'
          properties:
            at: {type: string, format: date-time, description: 'The time of the oldest of those backups. It is absent if there is none.'}
            objects: {type: integer, description: 'The number of their objects.'}
            size: {type: integer, description: 'Their compressed size, in bytes.'}
            clusters: {type: integer, description: 'The number of clusters that need a backup of their own. It is 1 if they share their objects.'}
            missing: {type: integer, description: 'The number of those clusters that have no backup yet.'}
            overdue_at: {type: string, format: date-time, description: 'When the first cluster is overdue, unless it gets another backup.'}
            by_default: {type: boolean, description: 'True if the deployment has no `backup`, and the default backups have begun.'}
            unguarded: {type: integer, description: 'The number of units that the default backups leave out, because they have no guard, or none yet.'}
        revision:
          type: integer
          readOnly: true
          description: 'The number of the newest revision.'
        rollout_status:
          type: object
          readOnly: true
          description: 'The progress of the newest rollout.'
          properties:
            phase:
              type: string
              enum: [Progressing, Paused, Failed, RolledBack, Complete]
              description: 'The state of the rollout. `Paused` means that a user paused it or that it waits for an approval, permission or access. `RolledBack` means that it failed and its revision was abandoned.'
            generation:
              type: integer
              description: 'The generation that is being rolled out.'
            revision:
              type: integer
              description: 'The revision that is being rolled out.'
            updated:
              type: integer
              description: 'The number of clusters that run this revision.'
            total:
              type: integer
              description: 'The number of clusters that should run this revision.'
            reason:
              type: string
              description: 'Why the rollout is in its phase. While it progresses: `Changing`, `Soaking`, `Failing`, `CheckUnreachable`, `ClustersOffline` or `Waiting`. While it is paused: `Held`, `AwaitingApproval`, `NoCanary`, `ClustersLost` or `ClustersDiffer`. After a failure: `NotRunning`, `CheckFailed` or `ClustersOffline`. A complete rollout has `Failing` if a cluster that was behind cannot run the revision.'
            cause:
              type: string
              description: 'What holds the rollout, if `reason` alone does not say so. With `Held`: `Paused`, `ObjectsAtStake`, `SecretsNeedAccess`, `GoodRevisionUnplanned`, or `Group` if the members of a group differ in their policies, or only some are pinned. With `Waiting`: `Unverified`, `SecretsNeedAccess`, `Restore`, `Dependency`, `Modules`, `Backup`, `BackupFailed`, `Unprepared`, `Window`, `Frozen` if all clusters are frozen, or `Offline` for clusters that have a window. `Queued` means that the change has yet to begin in some clusters, because the leader is busy. With `Changing`: `Preparing` or `MaxUnavailable`. After a failure: `NoGoodRevision`, if the revision was given up and there is none to return to, or `RollbackHindered`, if the revision was given up but the good one cannot be written into the deployment. Later releases may add causes.'
            group:
              type: string
              description: 'The name of the group, if the rollout is that of one. All its members have the same status, except `generation`.'
            members:
              type: array
              description: 'The keys of the group''s members.'
              items: {type: string}
            rolled_back: {$ref: "#/components/schemas/AutomaticRollback"}
            unapproved:
              type: boolean
              description: 'True if the revision is not good without an approval, even if only its canaries are left.'
            return:
              type: boolean
              description: 'True while a rollback to a good revision is not complete. It skips soak, canary and check. With the phase `RolledBack`, the rollback is about to begin.'
            behind:
              type: array
              description: 'The clusters that lack the revision because they are frozen, unprepared or offline, or were already failing or offline.'
              items: {type: string}
            unprepared:
              type: array
              description: 'The clusters that lack the revision, because their modules, backups or new pods take longer than `progress_deadline`. They catch up.'
              items: {type: string}
            excused:
              type: array
              description: 'The clusters that were already failing on a good revision. A failure there does not count against this revision.'
              items: {type: string}
            backup_failed:
              type: array
              description: 'The clusters that lack the revision, because their backup before the change has failed.'
              items: {type: string}
            missed:
              type: array
              description: 'The clusters that lack the revision, and were offline in their window.'
              items: {type: string}
            windows:
              type: object
              description: 'Present with the cause `Window`: the rollout cannot go on until a window opens.'
              required: [clusters, opens]
              properties:
                clusters: {type: integer, description: "The number of clusters that wait."}
                opens: {type: string, format: date-time, description: "When the first of their windows opens."}
                ends: {type: string, format: date-time, description: "When the rollout is expected to end if all goes well. Absent if that depends on offline clusters."}
            proven:
              type: boolean
              description: 'True if the revision waits for windows, and has passed in enough clusters to become good if the next release replaces it.'
            lost:
              type: array
              description: 'The clusters that went offline in the middle of their wave. The second one pauses the rollout.'
              items: {type: string}
            message:
              type: string
              description: 'What the rollout waits for, or why it failed.'
            waits:
              type: string
              description: 'The clusters that are held for a cause that `message` does not name, each with that cause.'
            since:
              type: string
              format: date-time
              description: 'The time when the phase began or the rollout last made progress.'
        shard_type:
          type: string
          readOnly: true
          description: 'The shard type that the data grids use if `odgm.shard_type` is not set. It is chosen when the deployment is created and does not change.'
        defaults:
          type: object
          readOnly: true
          description: 'The defaults that the deployment was created with. An upgrade of the control plane does not change them.'
          properties:
            safe:
              type: boolean
              description: 'True if the deployment has the defaults of release 1.0. A deployment lacks them if an older node ran when it was created, or if it continues units that were created without them.'
            volume:
              type: boolean
              description: 'True if the objects belong on a volume as long as the class leaves out `state_spec.persistent`.'
        site_selection:
          type: string
          readOnly: true
          description: 'Present while each site has its own objects. It is a digest of the selector and the targets that the units follow.'
        restore_index:
          type: integer
          readOnly: true
          description: 'The index of the last restore after which the leader began to compare the units with their clusters.'
        volume_claim:
          type: string
          readOnly: true
          description: 'The name of the PersistentVolumeClaim that holds the objects. It is absent if the objects are in memory.'
        placed_on:
          type: array
          readOnly: true
          description: 'The clusters that the control plane has selected for the deployment.'
          items:
            $ref: '#/components/schemas/PlacedCluster'
        avoided_clusters:
          type: array
          readOnly: true
          description: 'The clusters that the deployment was moved away from and does not use for now.'
          items:
            type: object
            properties:
              cluster:
                type: string
                description: 'The name of the cluster.'
              reason:
                type: string
                description: 'Why the deployment left the cluster: `Failover` or `Drain`.'
              message:
                type: string
                description: 'The reason as text for people.'
              since:
                type: string
                format: date-time
                description: 'The time since which the deployment has avoided the cluster.'
    SiteCounts:
      type: object
      description: 'The state of a deployment with `placement.everywhere`, which has no `placed_on` and no `selected_envs`. Each site counts under one state.'
      required: [total, running]
      properties:
        total: {type: integer, description: "The sites that match, and those that keep a unit because of its objects."}
        running: {type: integer, description: "The newest revision runs there."}
        offline: {type: integer, description: "The cluster does not answer."}
        failing: {type: integer, description: "The cluster answers, and can't run its unit."}
        held: {type: integer, description: "Nothing changes there until a user acts."}
        changing: {type: integer, description: "A unit is starting, changing or being deleted."}
        waiting: {type: integer, description: "The rollout has not reached the site."}
        serving: {type: integer, description: "The sites that answer, are not failing, and have a running unit of any revision. Each of them also counts under one state."}
        queued: {type: integer, description: "The part of `changing` whose change has yet to begin, because the leader is busy."}
        worst:
          type: array
          description: 'The first ten sites that are failing, held, waiting without a unit, or offline, in that order.'
          items:
            type: object
            required: [cluster, state, why]
            properties:
              cluster: {type: string, description: "The name of the site."}
              state: {type: string, description: "The name of the count that includes the site."}
              why: {type: string, description: "The reason, for people."}
    Placement:
      type: object
      description: 'Rules for choosing the deployment''s clusters. `selector`, `requirements` and required affinity rules also apply to the clusters that `target_envs` names. `oprc-pm plan -o wide` shows why each cluster is chosen or not.'
      properties:
        everywhere:
          type: boolean
          description: 'Runs the deployment in every cluster that matches, now and later. Each cluster has its own objects, and its own volume unless the class has `state_spec.persistent: false`. `target_envs` and `available_envs` narrow the clusters, and weights do not count. It can''t be combined with `clusters`, `spread`, `failover.enabled`, or a shard type other than `none`. It can''t be turned on while the objects are in memory.'
          x-default: 'false'
          x-change: placement
        clusters:
          type: integer
          description: 'The number of clusters to choose, at least 1 and limited by the setting `crm.planning.max_clusters` (50 by default). It applies to each environment in `target_envs`, or to the whole deployment if there are no targets. Clusters that `target_envs` names are always used, regardless of this number. Unless the shard type is `mst`, changing the number of clusters replaces all data grids.'
          x-default: 'as many as `nfr_requirements.availability` needs'
          x-change: placement
        selector:
          type: object
          description: 'Labels that a cluster must have, with exactly these values, such as `{tier: edge}`. The deployment leaves a cluster that no longer matches, unless no other cluster fits.'
          x-change: placement
          additionalProperties: {type: string}
        requirements:
          type: array
          description: 'Conditions on a cluster''s labels, such as `[{key: region, operator: NotIn, values: [us]}]`. A cluster must meet all of them, as well as `selector`. The list has at most 100 entries.'
          x-change: placement
          items:
            type: object
            properties:
              key:
                type: string
                description: 'The name of the cluster label to check, such as `region`.'
              operator:
                type: string
                enum: [In, NotIn, Exists, DoesNotExist]
                description: 'With `In`, the label must have one of the `values`; with `NotIn`, it must be absent or have none of them. With `Exists`, the label must be present; with `DoesNotExist`, it must be absent.'
              values:
                type: array
                description: 'The label values to compare with, at most 100. `In` and `NotIn` need at least one, and `Exists` and `DoesNotExist` allow none.'
                items: {type: string}
        spread:
          type: array
          description: 'Rules that spread the chosen clusters evenly over the values of a label, such as `[{label: zone}]`. List the most important rule first. The rules apply when a cluster is chosen, so a change does not move existing units.'
          x-change: nothing
          items:
            type: object
            properties:
              label:
                type: string
                description: 'The name of the cluster label to spread over, such as `zone`. Each label can appear only once in the list.'
              max_skew:
                type: integer
                description: 'How many more clusters may be chosen with one value of the label than with another, at least 1. With `label: zone` and a skew of 1, two zones can get 3 and 2 clusters, but not 3 and 1. It is enforced only with `required: true`.'
                x-default: '1'
              required:
                type: boolean
                description: 'If true, the deployment runs in fewer clusters rather than exceed `max_skew`. If false, the control plane spreads the clusters as evenly as it can.'
        affinity:
          type: array
          description: 'Rules that attract the deployment to clusters where certain other deployments run, such as `[{class: web.Cache, weight: 80}]`. Only a change to a required rule can move existing units. The deployment does not follow the others when they move later.'
          x-change: placement
          items:
            $ref: '#/components/schemas/AffinityTerm'
        anti_affinity:
          type: array
          description: 'Rules that keep the deployment away from clusters where certain other deployments run, such as `[{deployment: batch, required: true}]`. Only a change to a required rule can move existing units. A required rule also keeps those others out of this deployment''s clusters, if they are in the same project. If one is there all the same, the deployment stays, and its condition `Planned` has the reason `RuleBroken`.'
          x-change: placement
          items:
            $ref: '#/components/schemas/AffinityTerm'
        weights:
          type: object
          description: 'Weights that replace the clusters'' own `weight` for this deployment, by cluster name, such as `{edge-7: 200}`. A weight is between 0 and 10,000, and a higher one makes the cluster a more likely choice. With 0, the cluster is chosen only if the deployment names it.'
          x-default: 'each cluster''s own `weight`'
          x-change: nothing
          additionalProperties: {type: integer}
    AffinityTerm:
      type: object
      description: 'A rule about the clusters in which other deployments run. It names either a class or a deployment.'
      properties:
        class:
          type: string
          description: 'The class whose deployments the rule refers to, as `PACKAGE.CLASS`, or as `CLASS` for a class of the same package. Set either this field or `deployment`.'
        deployment:
          type: string
          description: 'The `key` of another deployment that the rule refers to. Set either this field or `class`.'
        required:
          type: boolean
          description: 'If true, only clusters that satisfy the rule can be chosen. If false, the rule is a preference with the given `weight`.'
        weight:
          type: integer
          minimum: 1
          maximum: 100
          description: 'How much the rule counts if it is not required, from 1 to 100. At 75, the rule influences the choice of a cluster as much as the cluster''s load (its number of units) does.'
          x-default: '50'
          x-change: nothing
    BackupPolicy:
      type: object
      description: 'Has the control plane back up the deployment''s objects, to the destinations in the settings `backup.directory` and `backup.s3`. Without it, a deployment on a volume that was created by release 1.0 or later is backed up as with `{interval: 24h, changes: true}`, wherever it has a guard. A rollback keeps the present value.'
      x-change: nothing
      properties:
        enabled:
          type: boolean
          description: 'If false, there are no scheduled backups, and no Warning about that.'
          x-default: 'true'
        interval:
          type: string
          description: 'The time between two backups, such as `24h`, and at least `1h`. It is required unless `enabled` is false. The control plane chooses the time of day, so that backups are spread.'
        keep:
          type: integer
          minimum: 1
          maximum: 60
          description: 'How many scheduled backups are kept for each cluster. As many of `objects backups --now`, and as many before a change, are kept beside them. Pinned backups do not count, nor do those before the last three rejected versions.'
          x-default: '7'
        before_change:
          type: boolean
          description: 'If true, each cluster is backed up just before a release or a catch-up changes it. A cluster whose backup fails is left behind until one succeeds. A unit that is down gets its change without one. A backup is also tried before the deployment leaves a cluster.'
          x-default: 'false'
        changes:
          type: boolean
          description: 'If true, the leader collects the changed objects of each site every minute. A warehouse can read them at the destination, and a restore includes them. A backup is tried before a unit leaves its site. It needs a class on a volume, with a guard.'
          x-default: 'false'
        keep_changes:
          type: string
          description: 'How far back a restore to a time can go, and at least `1h`. The changes stay for one `interval` longer, and so does one backup of each day.'
          x-default: '168h'
    ObjectBackup:
      type: object
      description: 'A backup of a deployment''s objects that is whole, and was read back.'
      required: [id, created_at, project, objects, size]
      properties:
        id: {type: string, description: 'The id of the backup. Ids sort from old to new.'}
        created_at: {type: string, format: date-time, description: 'When the export began.'}
        project: {type: string, description: 'The project that had the deployment at that time.'}
        cluster: {type: string, description: 'The cluster that held the objects. It is absent if the clusters share their objects.'}
        objects: {type: integer, description: 'The number of objects.'}
        size: {type: integer, description: 'The compressed size, in bytes.'}
        requested: {type: boolean, description: 'True if a user, a rollout or a restore asked for the backup. Otherwise it was scheduled.'}
        before: {type: integer, description: 'The revision that was about to change the cluster, if `backup.before_change` made the backup.'}
        left: {type: boolean, description: 'True if the deployment was about to leave the cluster, as in a drain. If it returns with a newer revision, that becomes `before`.'}
        replaced: {type: boolean, description: 'True if it has the objects that a restore replaced. Retention never removes it, and `latest` passes over it.'}
        rescued: {type: boolean, description: "True if the leader made the backup because the volume had been full. Retention never removes it."}
        merged: {type: boolean, description: "True if a node has made it of an earlier backup and the changes since then. `created_at` is the time of the last change."}
        changes_until: {type: string, format: date-time, description: "How far the collected changes reach. Only the newest backup of a cluster has it, in a list."}
        published: {type: integer, description: "The number of objects in the publications that the cluster was to have at that time."}
        pinned: {type: boolean, description: 'True if a later backup had less than half of its objects. Retention never removes it.'}
        loss:
          type: object
          description: "Present if the backup has the last known objects of a volume, and the site's next volume lacked some of them."
          required: [until, known_from]
          properties:
            until: {type: string, format: date-time, description: 'How far the backup reaches.'}
            known_from: {type: string, format: date-time, description: "From when the site's writes are known again."}
            closed: {type: boolean, description: 'True if the site has the objects again, or if a user has dismissed the loss.'}
            conflicts: {type: integer, description: 'The number of entries that the last recovery could not bring back.'}
            lacking: {type: integer, description: "The number of objects with entries that the site's newest backup lacks, or has with other values. Only the dry run of a dismissal has it."}
            lacking_ids: {type: array, items: {type: string}, description: 'The ids of the first 100 of those objects.'}
            examples:
              type: array
              description: 'The first 100 of those entries, with up to 200 bytes of each value. Only a list of backups has them, and only for a developer.'
              items:
                type: object
                required: [collection, partition, id, key, lost]
                properties:
                  collection: {type: string, description: 'The collection of the object.'}
                  partition: {type: integer, description: 'Its partition.'}
                  id: {type: string, description: 'Its id.'}
                  key: {type: string, description: 'The key of the entry.'}
                  lost: {type: string, description: 'The value in the backup.'}
                  present: {type: string, description: 'The value at the site. It is absent if no import can write the object.'}
        damaged: {type: boolean, description: 'True if each of its copies has an empty file, or was found to differ from its checksum. It does not count towards `keep`.'}
        files: {type: array, items: {type: string}, description: 'The location of its copy at each destination. Only operators and admins get it.'}
    Publication:
      type: object
      description: "A named file of objects that each matching site of a deployment shall have."
      required: [name, version, objects, published_at]
      properties:
        name: {type: string, description: "The name of the publication."}
        version: {type: integer, description: "Counts the changes of the file and of the selector."}
        objects: {type: integer, description: "The number of objects in the file."}
        selector: {type: string, description: "Chooses the sites by their labels. Without it, all sites match."}
        published_at: {type: string, format: date-time, description: "When this version was published."}
    PublicationStatus:
      type: object
      description: "A publication with its sites."
      required: [name, version, objects, published_at, sites]
      properties:
        name: {type: string, description: "The name of the publication."}
        version: {type: integer, description: "Counts the changes of the file and of the selector."}
        objects: {type: integer, description: "The number of objects in the file."}
        selector: {type: string, description: "Chooses the sites by their labels. Without it, all sites match."}
        published_at: {type: string, format: date-time, description: "When this version was published."}
        suspended: {type: boolean, description: "True if the control plane was restored. Nothing is delivered until a file is published again."}
        sites: {type: integer, description: "The number of matching sites. All have the version, except those in `lacking`."}
        lacking: {type: array, items: {$ref: '#/components/schemas/LackingSite'}, description: "The sites that are not known to have the version."}
        skipping: {type: array, items: {$ref: '#/components/schemas/SkippingSite'}, description: "The sites whose class has deleted some of the objects."}
        history: {type: array, items: {$ref: '#/components/schemas/PublicationVersion'}, description: "The last ten versions, the present one last."}
        lost: {type: boolean, description: "True if no destination has the file. Publish it again."}
        unmatched: {type: array, items: {type: string}, description: "The sites that no publication with a selector matches. Only a publication with a selector has this member."}
    PublishResult:
      type: object
      description: "A publication with its sites, and with the differences from its former version."
      required: [name, version, objects, published_at, sites, new, changed, dropped]
      properties:
        name: {type: string, description: "The name of the publication."}
        version: {type: integer, description: "Counts the changes of the file and of the selector."}
        objects: {type: integer, description: "The number of objects in the file."}
        selector: {type: string, description: "Chooses the sites by their labels. Without it, all sites match."}
        published_at: {type: string, format: date-time, description: "When this version was published."}
        suspended: {type: boolean, description: "True if the control plane was restored. Nothing is delivered until a file is published again."}
        sites: {type: integer, description: "The number of matching sites. All have the version, except those in `lacking`."}
        lacking: {type: array, items: {$ref: '#/components/schemas/LackingSite'}, description: "The sites that are not known to have the version."}
        skipping: {type: array, items: {$ref: '#/components/schemas/SkippingSite'}, description: "The sites whose class has deleted some of the objects."}
        history: {type: array, items: {$ref: '#/components/schemas/PublicationVersion'}, description: "The last ten versions, this one last."}
        unchanged: {type: boolean, description: "True if the publication had these objects and this selector already."}
        new: {type: integer, description: "The number of objects that the former version lacked."}
        new_ids: {type: array, items: {type: string}, description: "The first 1,000 of their IDs."}
        changed: {type: integer, description: "The number of objects that had other entries in the former version."}
        dropped: {type: integer, description: "The number of objects that only the former version had. They stay at the sites."}
        dropped_ids: {type: array, items: {type: string}, description: "The first 1,000 of their IDs."}
        entries: {type: array, items: {$ref: '#/components/schemas/EntryChanges'}, description: "The entries whose values differ, by name. Names beyond 200 share one item."}
        warnings: {type: array, items: {type: string}, description: "What may be wrong with the selector that the request has given. They stop nothing."}
    EntryChanges:
      type: object
      description: "How the values of one entry differ from the former version of a publication."
      required: [name, new, changed, dropped, retyped, example]
      properties:
        name: {type: string, description: "The name of the entry."}
        new: {type: integer, description: "The number of objects that lacked the entry, or are new."}
        changed: {type: integer, description: "The number of objects that had another value."}
        dropped: {type: integer, description: "The number of objects that stay in the file without the entry. The sites keep its value."}
        retyped: {type: integer, description: "The number of new and changed values that have another JSON type."}
        example: {type: string, description: "One of the changes, for people."}
        rises: {$ref: '#/components/schemas/NumberChanges'}
        falls: {$ref: '#/components/schemas/NumberChanges'}
    NumberChanges:
      type: object
      description: "The numbers of an entry that move in one direction."
      required: [count, largest]
      properties:
        count: {type: integer, description: "The number of objects."}
        largest: {type: string, description: "The change with the largest percentage, for people."}
    PublicationVersion:
      type: object
      description: "A kept version of a publication. The counts of differences are 0 if they were not recorded."
      required: [version, objects, published_at, new, changed, dropped]
      properties:
        version: {type: integer, description: "Its number."}
        objects: {type: integer, description: "The number of objects in its file."}
        selector: {type: string, description: "The selector that it had."}
        published_at: {type: string, format: date-time, description: "When it was published."}
        published_by: {type: string, description: "The name of the token or the user."}
        new: {type: integer, description: "The number of objects that the version before lacked."}
        changed: {type: integer, description: "The number of objects that had other entries in the version before."}
        dropped: {type: integer, description: "The number of objects that only the version before had."}
        returns_to: {type: integer, description: "For an undo, the version whose objects it has."}
    LackingSite:
      type: object
      description: "A site that is not known to have the present version of a publication."
      required: [cluster, reason, message]
      properties:
        cluster: {type: string, description: "The name of the site."}
        version: {type: integer, description: "The last version that the site has reported as whole."}
        reason: {type: string, description: "`Underway`, `Failed`, `Offline`, `Suspended`, `Overlaps`, `Restoring` (also for an import that overwrites), `VolumeFull`, `NotRunning` or `NoGuard`."}
        message: {type: string, description: "The cause and its remedy, for people."}
        stuck: {type: boolean, description: "True if the site was online for ten minutes without progress."}
    SkippingSite:
      type: object
      description: "A site that has a publication without the objects that its class has deleted."
      required: [cluster, objects]
      properties:
        cluster: {type: string, description: "The name of the site."}
        objects: {type: integer, description: "The number of those objects."}
        ids: {type: array, items: {type: string}, description: "The first ten of their IDs. Only `publishObjects` returns them."}
    ObjectRestore:
      type: object
      description: 'A request to replace the objects on a volume with those of a backup, and how far the leader has come with it.'
      required: [deployment, cluster, backup, claim, step, requested_at]
      properties:
        id: {type: string, description: 'The id of the restore. It is absent after a dry run.'}
        deployment: {type: string, description: 'The key of the deployment.'}
        cluster: {type: string, description: 'The cluster whose objects are replaced.'}
        backup:
          $ref: '#/components/schemas/ObjectBackup'
        mends: {type: boolean, description: 'True if the request was for `lost`. The members of `backup` and `claim` are then empty, unless a loss is restored.'}
        losses: {type: array, items: {$ref: '#/components/schemas/ObjectBackup'}, description: 'The losses that a recovery has found. Once it is `Done`, each says whether it is closed.'}
        added: {type: integer, description: 'The number of objects that got entries from a recovery by an import.'}
        claim: {type: string, description: 'The claim that gets the objects of the backup.'}
        volume_id: {type: string, description: 'The id that a guard has found on that claim, once it is filled.'}
        replaces: {type: string, description: 'The claim that serves until the switch. It is absent if that claim was gone at the request.'}
        deletes:
          type: object
          description: 'Present if `claim` has objects that an earlier restore replaced, and is deleted first. Without `saved_as`, they are backed up before that.'
          properties:
            saved_as: {type: string, description: 'The id of the backup that has those objects.'}
        step: {type: string, enum: [Mending, Filling, Switching, Saving, Done, Canceling, Canceled], description: 'The stage of the restore. A restore that fails before its switch is canceled too.'}
        message: {type: string, description: 'What the step does or waits for, or how the restore has ended.'}
        objects: {type: integer, description: 'The number of objects that are written, compared or saved so far, as `message` says.'}
        stuck: {type: boolean, description: 'True if the step has made no progress for a minute. The leader keeps trying.'}
        saved_as: {type: string, description: 'The id of the backup that has the replaced objects. Restoring it undoes this restore.'}
        requested_at: {type: string, format: date-time, description: 'When the restore was requested.'}
        switched_at: {type: string, format: date-time, description: 'When the data grid was told to move to the new claim.'}
        ended_at: {type: string, format: date-time, description: 'When the restore reached `Done` or `Canceled`.'}
        previous:
          type: object
          description: 'The last earlier restore that has switched in this cluster. If it had the same backup, this restore only takes back the writes since then.'
          required: [backup, at]
          properties:
            backup: {type: string, description: 'The id of its backup.'}
            at: {type: string, format: date-time, description: 'When it switched.'}
            of_loss: {type: boolean, description: 'True if its backup was an open loss of this cluster.'}
            volume_id: {type: string, description: 'The id of the volume that it has filled.'}
    Failover:
      type: object
      description: 'What happens when one of the deployment''s clusters is lost. By default, the deployment waits for the cluster to return. If a cluster is already lost, a change here can start a move at once.'
      x-change: nothing
      properties:
        enabled:
          type: boolean
          description: 'If true, another cluster replaces a cluster that has been `Unhealthy` for the time in `toleration`. The old unit is removed once the new one runs and the old cluster is reachable again. A deployment on a volume waits for permission instead, because the volume cannot move.'
        toleration:
          type: string
          description: 'How long a cluster must be `Unhealthy` before the deployment leaves it. Write a duration such as `90s` or `2m`, or a number of seconds.'
          x-default: 'the setting `crm.failover.toleration` (5 minutes)'
        backups:
          type: array
          description: 'The clusters that can replace a target that is lost or drained, in order of preference. If none of them fits, the deployment stays where it is. A cluster cannot be both in this list and in `target_envs`.'
          x-default: 'for a named cluster, any cluster in `available_envs` that fits; for an environment, its other clusters'
          items: {type: string}
        failback:
          type: boolean
          description: 'If true, the deployment moves back to its target (the cluster or environment in `target_envs`) once that target is healthy again. If false, it stays in the stand-in cluster. A deployment without targets never moves back.'
          x-default: 'true'
          x-change: placement
    Rollout:
      type: object
      description: 'How a change reaches the deployment''s clusters. By default, all clusters change at once, but a class at every site changes at one site first. A new deployment always starts in all its clusters at once.'
      x-change: nothing
      properties:
        group:
          type: string
          description: 'The deployments of one package that have the same group are released as one. They share their revisions, waves, approvals and rollbacks. A group has at most 20 members. Each needs `placement.everywhere`, and they must agree on all settings of `rollout` except `check`.'
        strategy:
          type: string
          enum: [parallel, waves]
          description: 'With `parallel`, all clusters change at once, and `wave`, `max_unavailable` and `soak` are ignored. With `waves`, a few clusters change at a time, and the next wave starts when their units run.'
          x-default: '`waves` if `wave`, `max_unavailable` or `soak` is set, otherwise `parallel`; with `placement.everywhere` and no `canary`, one site then goes first (for a deployment from before release 1.0, only if it has a `check`)'
        wave:
          type: string
          description: 'How many clusters change together in one wave. Write a number such as `2`, or a percentage of the deployment''s clusters such as `25%`, which is rounded up.'
          x-default: '1'
        max_unavailable:
          type: string
          description: 'How many of the deployment''s clusters can be without a running unit during a rollout. Once this limit is reached, the rollout does not start to change any cluster that is still serving. Write a number such as `2`, or a percentage such as `25%`, which is rounded up.'
          x-default: '1'
        max_offline:
          type: string
          description: 'How many of the deployment''s clusters can be offline when the rollout completes. They get the revision when they return. Write a number such as `2`, or a percentage such as `10%`, which is rounded down. While more are offline, `progress_deadline` runs.'
          x-default: '0; 50% with `placement.everywhere`, unless `rollback_on_partial` is set'
        canary:
          type: array
          description: 'The clusters or environments that change first. After their soak and check, the other clusters wait until you run `oprc-pm rollout resume`. The first revision of a deployment needs no approval.'
          items: {type: string}
        check:
          type: object
          description: 'A call that decides whether a wave is good. The leader makes it in each cluster that has just changed, every 10 seconds, until the soak has ended and the call has succeeded. Three failures in a row fail the rollout. The leader needs access to the cluster''s Kubernetes.'
          required: [method]
          properties:
            method:
              type: string
              description: 'The name of a function binding of the class. The method must be safe to repeat.'
            data:
              type: string
              description: 'The payload of the call, with at most 4096 bytes.'
            object:
              type: string
              description: 'The ID of the object that is called. Name one that nothing else uses. Leave it out for a stateless method.'
        soak:
          type: string
          description: 'How long the units of a wave must run before the next wave starts. The last wave soaks only if there is a `check`. Write a duration such as `90s` or `2m`, or a number of seconds.'
          x-default: '`0s`'
        progress_deadline:
          type: string
          description: 'How long the rollout can go without progress before it fails, such as `90s` or `10m`. The time starts again whenever a wave begins, a cluster finishes, or a data grid has compiled its modules for another partition.'
          x-default: '`10m`'
        on_failure:
          type: string
          enum: [pause, rollback, continue]
          description: 'What happens when a cluster refuses the change, `check` fails or `progress_deadline` passes. `pause` starts no further wave until you run `oprc-pm rollout resume`, and `continue` changes the remaining clusters and reports the failure at the end; after a failed check it acts as `pause`. `rollback` returns to the last revision that ran in all clusters or, if there is none, removes the new units.'
          x-default: '`pause`'
        paused:
          type: boolean
          description: 'If true, changes that are already under way in a cluster are completed, but the rollout starts in no further cluster. `oprc-pm rollout pause` and `oprc-pm rollout resume` set this field. `oprc-pm apply` never ends a pause, even if the file says `false`.'
        return_to:
          type: integer
          description: 'The number of the revision that a rollback restored. A rollback writes this field, and applying the deployment''s own file clears it. Setting it yourself does not roll anything back; use `oprc-pm rollout undo` for that.'
        pinned_class:
          allOf:
            - $ref: '#/components/schemas/Class'
          description: 'The class of the revision that a rollback restored. The deployment runs it in place of the package''s class. A rollback writes this field, and it counts only together with `return_to`. A write that keeps `return_to` and `functions` keeps it too. Applying the deployment''s own file clears it.'
        withdrawn:
          type: boolean
          description: 'True if the group was rolled back to a revision from before this deployment was a member. Its units are then removed, unless they may hold objects. A rollback writes this field, and it counts only together with `return_to`. Applying the deployment''s own file clears it.'
        lose_objects:
          type: string
          description: 'Your permission for one waiting change to replace data grids and lose their objects. The flag `--lose-objects` of `oprc-pm rollout resume` and `oprc-pm apply` writes this value, so do not write it yourself. It identifies exactly that change, and the next such change waits again.'
        approved:
          type: string
          description: 'The last revision that you approved beyond its canaries, or resumed after `ClustersDiffer`. `oprc-pm rollout resume` and some rollbacks write this value, so do not write it yourself. The next revision waits again.'
    Approval:
      type: object
      properties:
        revision: {type: integer, description: "The revision to approve. If 0 or absent, the request approves nothing."}
    Wave:
      type: object
      description: "Clusters that change together."
      required: [clusters]
      properties:
        clusters: {type: array, items: {type: string}}
        canary: {type: boolean, description: "True if the clusters are canaries. The waves without this mark then wait for an approval."}
        at: {type: string, format: date-time, description: "When the wave is expected to begin. Present only if some cluster has a window."}
        offline: {type: boolean, description: "True if this last entry is no wave: its clusters are offline, and change after they return."}
    Promotion:
      type: object
      required: [to]
      description: Each name is the key of a deployment, a group, an environment or a cluster. An environment or a cluster selects the package's deployments that are placed there, and a group is taken whole.
      properties:
        from: {type: array, items: {type: string}, description: "The deployments in which the version must have passed. Without them, `version` is pinned untested."}
        to: {type: array, items: {type: string}, description: "The deployments to pin."}
        version: {type: string, description: "The version to pin, or `latest` to remove the pins. With `from`, the sources must run it."}
    PromotionResult:
      type: object
      required: [package, version, stored, deployments]
      properties:
        package: {type: string}
        version: {type: string, description: "The new pin, or `latest`."}
        stored: {type: boolean, description: "False for a dry run."}
        warnings: {type: array, items: {type: string}}
        deployments:
          type: array
          items:
            type: object
            required: [key, previous_version, changed, generation, plan]
            properties:
              key: {type: string}
              previous_version: {type: string, description: "The pin before the promotion, or `latest`."}
              changed: {type: boolean}
              generation: {type: integer}
              paused: {type: boolean, description: "True if no cluster changes until a user resumes the rollout."}
              ends_rollback: {type: integer, description: "The revision to which the deployment had been rolled back."}
              restored_fields: {type: array, items: {type: string}, description: "The fields that keep the values of that revision."}
              plan:
                $ref: '#/components/schemas/Plan'
    VersionStatus:
      type: object
      required: [version, digest, created_at, latest, pinned_by, rolled_back_in, runs_in]
      properties:
        version: {type: string}
        digest: {type: string, description: "The SHA-256 of the version's classes, functions and dependencies."}
        created_at: {type: string, format: date-time}
        by: {type: string, description: "The principal who stored it."}
        by_name: {type: string}
        latest: {type: boolean, description: "True if the package has this version and its content."}
        pinned_by: {type: array, items: {type: string}, description: "The keys of the deployments that pin it."}
        rolled_back_in: {type: array, items: {type: string}, description: "The keys of the deployments that have rolled it back."}
        runs_in:
          type: array
          items:
            type: object
            required: [environment, clusters, total, offline]
            properties:
              environment: {type: string, description: "The environment, or the name of a cluster that has none."}
              clusters: {type: integer, description: "How many of its clusters run the version."}
              total: {type: integer, description: "How many of its clusters have units of the package."}
              offline: {type: integer, description: "How many of those that run the version are offline, so that only their last report is known."}
    Rollback:
      type: object
      properties:
        revision: {type: integer, description: "The revision to restore. If 0 or absent, the target is the newest earlier revision that ran in all its clusters and differs from the current one."}
    Revision:
      type: object
      description: "A desired state that a deployment has had, with everything needed to restore it."
      properties:
        revision: {type: integer, description: "The number of the revision, counted from 1."}
        deployment_key: {type: string}
        generation: {type: integer}
        package_resource_version: {type: integer, description: "The resource version of the package with which the revision was planned."}
        bindings: {type: array, items: {type: string}, description: "The names of the class's function bindings."}
        volume_by_default: {type: boolean, description: "True if the objects belong on a volume as long as the class leaves out `state_spec.persistent`."}
        class:
          allOf:
            - $ref: '#/components/schemas/Class'
          description: "The class as it was planned, without the members that have no effect. Old revisions may lack it."
        template: {type: string, description: "A digest of what the revision's units have in common. It does not cover the class's `state_spec`."}
        created_at: {type: string, format: date-time}
        good_since: {type: string, format: date-time, description: "When the revision first ran in all its clusters. Absent if it never did."}
        group:
          type: object
          description: "Set if the revision is this deployment's part of a group's revision, which has the same number in all members."
          required: [name, since, content]
          properties:
            name: {type: string}
            since: {type: integer, description: "The number of the group's first revision. The revisions before it are the deployment's own."}
            content: {type: string, description: "A digest of the contents of all members."}
        withdrawn: {type: boolean, description: "True if the group's revision lacks this deployment."}
        provisional: {type: boolean, description: "True if the revision became good only by being replaced, while it waited for windows. No cluster catches up with it."}
        untried: {type: boolean, description: "True if the group's revision became good before any site had tried this member's content. If the first site fails with it, the revision is no longer good."}
        rejoined: {type: boolean, description: "True if the member was deleted from its group, and has been applied again with this content."}
        rejected:
          type: object
          description: "Set if the revision ran somewhere, and was undone or failed its check. Old revisions may lack it."
          required: [at]
          properties:
            at: {type: string, format: date-time}
            cause: {type: string, description: "The failure of the rollout, if it had one."}
            cluster: {type: string, description: "A cluster in which the rollout failed. Absent if unknown."}
            by: {type: string, description: "The principal that undid the revision. Absent if unknown, or if nobody did."}
            by_name: {type: string, description: "The display name of that principal at the time."}
        promotion: {type: string, description: "Set if a promotion made the revision, or last changed its pin. It is for people."}
        package_version: {type: string, description: "The newest version of the package that had this content. Absent until the control plane uses versions."}
        dependencies: {type: array, items: {type: string}, description: "The dependencies of that version."}
        repinned: {type: boolean, description: "True if the pin has changed since the revision began, without a change of its content."}
        lifts_windows: {type: boolean, description: "True while the revision changes clusters outside their windows, by `rollout resume --now`."}
        overrides: {type: boolean, description: "True if a resume began the revision while the clusters differed from the documents. Its failure is not rolled back."}
        cause: {type: string, description: "A note that a rollback created the revision, or that the revision equals an earlier one."}
        changed: {type: string, description: "What changed in this revision: `deployment`, `package`, or `deployment and package`. Absent for the first revision, and for one that arose only because the control plane planned the deployment again."}
        request_id: {type: string, description: "The `X-Request-Id` of the request that created the revision. Absent if unknown."}
        by: {type: string, description: "The principal that changed the deployment or its package, such as `token:ID` or `local:UID`. Absent if unknown."}
        by_name: {type: string, description: "The display name of that principal at the time. Absent if it had none."}
        deployment:
          $ref: '#/components/schemas/Deployment'
    PlacedCluster:
      type: object
      description: "A cluster in which a deployment is placed."
      properties:
        cluster: {type: string}
        node_ids:
          type: array
          description: "The IDs of the data grid's nodes in this cluster."
          items: {type: integer}
        for: {type: string, description: "The target cluster for which this cluster is a substitute. Absent if it is not a substitute."}
        replaces: {type: string, description: "The cluster whose unit is removed once the unit in this cluster is running."}
        unfit: {type: boolean, description: "True if the cluster does not meet the deployment's requirements, but is kept because no other cluster is eligible."}
        wish: {type: string, description: "A digest of the criteria by which the cluster was chosen."}
        needed: {type: integer, description: "The number of clusters that those criteria required."}
    Plan:
      type: object
      description: "Where a deployment would run, why it would run there, and the changes needed to get there."
      required: [id, would, units, placed_on, requirements, verdicts, changes, shortfall, unknown_envs, stranded, template]
      properties:
        id: {type: string, description: "The key of the deployment."}
        would: {type: string, enum: [create, update, roll, nothing], description: "What the request would do to the deployment. `roll` means that its document stays the same, but its units change."}
        revision: {type: integer, description: "The revision that a rollback would restore."}
        restores: {allOf: [{$ref: '#/components/schemas/Deployment'}], description: "The document that a rollback would restore. Set only if it differs from that of the revision, because it keeps the sites of today."}
        notice: {type: string, description: "Why a rollback would do less than its user may expect."}
        others: {type: array, items: {$ref: '#/components/schemas/Plan'}, description: "For a rollback of a group, the plans of the other members, sorted by key. A member that the revision lacks has the reason `Withdrawn`."}
        reason: {type: string, description: "A machine-readable reason why the deployment cannot be planned. Absent if there is a plan."}
        message: {type: string, description: "A human-readable explanation of `reason`."}
        units:
          type: array
          description: "The units that the clusters would run."
          nullable: true
          items:
            $ref: '#/components/schemas/Unit'
        placed_on:
          type: array
          items:
            $ref: '#/components/schemas/PlacedCluster'
        requirements:
          type: object
          description: "The requirements that the planner derived from the deployment."
          properties:
            clusters: {type: integer, description: "The number of clusters that the deployment needs."}
            availability: {type: number, description: "The requested availability."}
            achieved_availability: {type: number, description: "The availability that the selected clusters achieve."}
            quorum: {type: boolean, description: "True if a majority of the clusters must be up, rather than just one."}
            min_scale: {type: integer, description: "The minimum number of replicas of each function in each cluster, derived from the requested throughput. 0 if no throughput was requested."}
            notes:
              type: array
              description: "Human-readable explanations of these numbers."
              items: {type: string}
        verdicts:
          type: array
          description: "Why each cluster was or was not selected."
          items:
            type: object
            properties:
              cluster: {type: string}
              selected: {type: boolean}
              score: {type: number, description: "The score by which eligible clusters are ranked, highest first. 0 if the cluster is not eligible or is targeted by name."}
              reasons:
                type: array
                items: {type: string}
        changes:
          type: array
          description: "The steps that lead from the current units to the planned units."
          items:
            $ref: '#/components/schemas/PlanChange'
        waves:
          type: array
          description: "The order in which the clusters change. Absent if they all change at once."
          items:
            $ref: '#/components/schemas/Wave'
        held: {type: array, items: {type: string}, description: "The clusters that are in no wave for a reason that `waits` does not give, each entry with its reason."}
        group:
          $ref: '#/components/schemas/GroupPlan'
        undone: {type: integer, description: "The revision, rolled back or rejected, whose content the change would release again. Absent if there is none."}
        waits: {type: string, description: "Why the change is on hold: the objects that it would lose, or the clusters in which secrets cannot be set. Absent if it is not on hold."}
        objects: {type: string, description: "A description of where the deployment's objects will be stored."}
        warning: {type: string, description: "A warning about the volume of a persistent class."}
        ways:
          type: array
          description: "The actions that you can take if the change is on hold."
          items: {type: string}
        needs_access: {type: boolean, description: "True if there is no plan, and a cluster was passed over because secrets need access to its Kubernetes."}
        shortfall: {type: string, description: "Why fewer clusters were selected than the deployment needs. Empty if there are enough."}
        unknown_envs:
          type: array
          description: "The targets that match no cluster or environment."
          items: {type: string}
        stranded:
          type: array
          description: "The clusters that the deployment should leave but cannot."
          items: {type: string}
        stays: {type: string, description: "Why the deployment cannot leave the clusters in `stranded`."}
        template: {type: string, description: "A digest of what the planned units have in common, as in `Revision`."}
    Unit:
      type: object
      description: "The specification of one deployment in one cluster, which that cluster's CRM is asked to run."
      properties:
        id: {type: string}
        deployment_key: {type: string}
        package_name: {type: string}
        class_key: {type: string}
        target_env: {type: string}
        target_cluster: {type: string}
        generation: {type: integer}
        functions:
          type: array
          items:
            $ref: '#/components/schemas/FunctionDeployment'
        function_bindings:
          type: array
          items:
            $ref: '#/components/schemas/FunctionBinding'
        nfr_requirements:
          $ref: '#/components/schemas/Requirements'
        odgm:
          description: "The configuration of the unit's data grid, which holds the objects."
          allOf:
            - $ref: '#/components/schemas/DataGrid'
            - type: object
              properties:
                odgm_node_id: {type: integer, description: "The ID of this unit's data grid node."}
                collection_assignments:
                  type: object
                  description: "Maps each collection to the assignments of its partitions, in partition order."
                  additionalProperties:
                    type: array
                    items:
                      type: object
                      properties:
                        primary: {type: integer, description: "The ID of the primary shard, which is the first in `shard_ids`."}
                        replica:
                          type: array
                          description: "The IDs of the data grid nodes that hold the partition."
                          items: {type: integer}
                        shard_ids:
                          type: array
                          description: "The IDs of the partition's shards, in the same order as `replica`."
                          items: {type: integer}
                invocations:
                  type: object
                  description: "Maps the name of each function binding to the function that it calls."
                  additionalProperties:
                    type: object
                    properties:
                      function_key: {type: string}
                      stateless: {type: boolean}
        telemetry:
          $ref: '#/components/schemas/Telemetry'
        volume:
          $ref: '#/components/schemas/UnitVolume'
        selected_template: {type: string}
    Rehearsal:
      type: object
      description: "The result of simulating a change or the loss of a cluster."
      required: [at, steps, short, unfinished, harm]
      properties:
        at: {type: string, format: date-time, description: "The time of the state from which the rehearsal started."}
        steps:
          type: array
          items:
            type: object
            required: [step, seconds, rested, units, objects_lost, brake]
            properties:
              step: {type: string}
              seconds: {type: number, description: "The time that the step would take to settle, in seconds."}
              rested: {type: boolean, description: "True if the step settled, which means that nothing was changing any more."}
              units:
                type: array
                description: "The units that start, stop, move or change in this step."
                items:
                  type: object
                  properties:
                    deployment: {type: string}
                    action: {type: string, enum: [starts, ends, moves, replaced, changes, lost], description: "What happens to the unit. `starts`: the deployment enters the cluster. `ends`: it leaves the cluster. `moves`: the unit stops in `from`, and a new one starts in `cluster`. `replaced`: a new unit replaces it in the same cluster. `changes`: it is changed in place and keeps its data grid. `lost`: its cluster stops responding, and nothing replaces it."}
                    cluster: {type: string}
                    from: {type: string, description: "The cluster from which the unit moves."}
                    unit: {type: string, description: "The ID of the new unit or, if there is none, of the unit that stops."}
                    replaces: {type: string, description: "The ID of the unit that is replaced."}
                    reason: {type: string}
              groups:
                type: array
                description: "The groups that begin a revision in this step."
                items:
                  $ref: '#/components/schemas/GroupPlan'
              objects_lost:
                type: array
                description: "The data grids that stop while they hold the only copy of some objects."
                items:
                  type: object
                  properties:
                    deployment: {type: string}
                    cluster: {type: string}
                    unit: {type: string}
                    reason: {type: string}
              brake: {type: string, enum: ["off", "on", released], description: "What happened to the failover brake, which suspends failover while most clusters appear to be lost. `off`: it did not engage in this step. `on`: it engaged. `released`: failover resumed."}
        short:
          type: array
          description: "The deployments that end up running in fewer clusters than they need."
          items:
            type: object
            properties:
              deployment: {type: string}
              running: {type: integer, description: "The number of clusters in which the deployment runs."}
              wanted: {type: integer, description: "The number of clusters that the deployment needs."}
              reason: {type: string}
              before: {type: boolean, description: "True if the shortage already existed before the rehearsal."}
        unfinished:
          type: array
          description: "The deployments that do not reach their desired state without intervention."
          items:
            type: object
            properties:
              deployment: {type: string}
              reason: {type: string}
              message: {type: string}
              before: {type: boolean, description: "True if the problem already existed before the rehearsal."}
              group:
                $ref: '#/components/schemas/GroupPlan'
        harm: {type: boolean, description: "True if objects are lost, if a deployment newly appears in `short` or `unfinished`, or if a step did not settle."}
    Applied:
      type: object
      description: "The result of applying a manifest."
      required: [stored, things, problems]
      properties:
        stored: {type: boolean, description: "True if the manifest was stored. If false, the response only predicts the result."}
        things:
          type: array
          description: "The result for each resource in the manifest."
          items:
            type: object
            required: [kind, name, outcome, diff]
            properties:
              kind: {type: string, enum: [cluster, package, version, deployment, runtime-state]}
              name: {type: string}
              outcome: {type: string, enum: [created, updated, unchanged]}
              line: {type: integer, description: "The line of the manifest at which the resource is defined."}
              generation: {type: integer, description: "The resource's generation after the write."}
              diff: {type: string, description: "A diff from the stored resource to the one in the manifest, both written as YAML. Empty if they are equal."}
              effects:
                $ref: '#/components/schemas/ClusterEffects'
              plan:
                $ref: '#/components/schemas/AppliedPlan'
              rolls: {type: integer, description: "For a package, the number of its deployments whose units change."}
              others:
                type: array
                description: "For a package, the plans of the affected deployments that are not in the manifest."
                items:
                  $ref: '#/components/schemas/AppliedPlan'
              omitted: {type: integer, description: "For a package, the number of its deployments that were not evaluated because there are too many."}
        problems:
          type: array
          description: "Warnings that do not prevent the manifest from being stored. They report probable mistakes, fields that have no effect, and any pause, cordon or drain that stays in effect although the manifest omits it. They also repeat the `effects` of each cluster in words."
          items:
            type: object
            required: [path, message]
            properties:
              path: {type: string}
              message: {type: string}
              line: {type: integer, description: "The line in the manifest, counted from 1. Absent if unknown."}
              mistake: {type: boolean, description: "True if the problem is a probable mistake, such as an unknown field, or a function with neither an image nor a module."}
    GroupPlan:
      type: object
      description: "A change of a group as one release. The plans of all members have the same `group`, `waves` and `held`, and `undone` judges the content of all members together."
      required: [name, package, members]
      properties:
        name: {type: string, description: "The value of `rollout.group`."}
        package: {type: string, description: "The package that the members belong to."}
        members: {type: array, items: {type: string}, description: "The keys of all members."}
        changing: {type: array, items: {type: string}, description: "The keys of the members whose units change."}
        warning: {type: string, description: "Why the group holds its releases: its members differ in their policies, a rollback pins only some, or one has no plan."}
    AppliedPlan:
      type: object
      description: "A short form of `Plan` that describes what happens to the units of one deployment."
      required: [id, would, changes]
      properties:
        id: {type: string, description: "The key of the deployment."}
        would: {type: string, enum: [create, update, roll, nothing], description: "What the request would do to the deployment. `roll` means that its document stays the same, but its units change."}
        reason: {type: string, description: "A machine-readable reason why the deployment cannot be planned. Absent if there is a plan."}
        message: {type: string, description: "A human-readable explanation of `reason`."}
        shortfall: {type: string, description: "Why fewer clusters were selected than the deployment needs. Absent if there are enough."}
        waves:
          type: array
          description: "The order in which the clusters change. Absent if they all change at once."
          items:
            $ref: '#/components/schemas/Wave'
        held: {type: array, items: {type: string}, description: "The clusters that are in no wave for a reason that `waits` does not give, each entry with its reason."}
        group:
          $ref: '#/components/schemas/GroupPlan'
        waits: {type: string, description: "Why the change is on hold. It proceeds once a user allows the loss of objects, or once secrets can be set. Absent if it is not on hold."}
        paused: {type: boolean, description: "True if no cluster changes until a user resumes the rollout."}
        ways:
          type: array
          description: "The user's options if the change is on hold because objects would be lost."
          items: {type: string}
        changes:
          type: array
          items:
            $ref: '#/components/schemas/PlanChange'
    PlanChange:
      type: object
      description: "One step from a deployment's current units to its planned units."
      properties:
        action: {type: string, enum: [create, keep, replace, remove, change], description: "What happens to the unit. `change` updates it in place, whereas `replace` creates a new unit."}
        cluster: {type: string}
        unit: {type: string}
        replaces: {type: string, description: "The ID of the unit that is deleted once this unit is running."}
        reason: {type: string}
        holds_objects: {type: boolean, description: "True if the unit is removed and may hold objects. `reason` then says what becomes of them."}
        under_way: {type: boolean, description: "True if the unit is already being removed."}
        waits: {type: boolean, description: "True if the step is on hold until a user allows the loss of objects, or until secrets can be set."}
    PackagePlan:
      type: object
      description: "The predicted result of storing a package."
      required: [id, would]
      properties:
        id: {type: string, description: "The name of the package."}
        would: {type: string, enum: [create, update, nothing], description: "What the request would do to the package."}
        deployments:
          type: array
          description: "The effect on the package's deployments. The fields have the same meaning as in `Plan`, but `changes` omits the units that stay as they are."
          items:
            type: object
            properties:
              id: {type: string}
              would: {type: string, enum: [create, update, roll, nothing]}
              reason: {type: string}
              message: {type: string}
              changes:
                type: array
                items:
                  $ref: '#/components/schemas/PlanChange'
              images:
                type: object
                description: "The container images and the URLs of the modules that each planned unit runs, by the ID of the unit."
                additionalProperties: {type: array, items: {type: string}}
              unaffected: {type: boolean, description: "True if the request gives the deployment no new content. Its `changes` are then those of an earlier write."}
              shortfall: {type: string}
              waves:
                type: array
                description: "The order in which the clusters change. Absent if they all change at once."
                items:
                  $ref: '#/components/schemas/Wave'
              held: {type: array, items: {type: string}, description: "The clusters that are in no wave for a reason that `waits` does not give, each entry with its reason."}
              group:
                $ref: '#/components/schemas/GroupPlan'
              waits: {type: string}
              ways:
                type: array
                items: {type: string}
        plans:
          type: array
          description: "The full plans of the deployments that are embedded in the package."
          items:
            $ref: '#/components/schemas/Plan'
        omitted: {type: integer, description: "The number of deployments that were not evaluated because there are too many."}
    Event:
      type: object
      description: "A record of a decision or a change. Only a limited number of events is kept. Of the events with one reason, the oldest is dropped first."
      properties:
        sequence: {type: integer, description: "The sequence number of the event, counted from 1."}
        at: {type: string, format: date-time}
        type: {type: string, enum: [Normal, Warning, Alarm], description: "The severity of the event. An `Alarm` needs a person's attention."}
        kind: {type: string, enum: [deployment, cluster, package, node], description: "The kind of resource that the event is about."}
        name: {type: string, description: "The name of that resource. `*` means all clusters."}
        reason: {type: string, description: "A machine-readable reason, in CamelCase."}
        message: {type: string}
        cluster: {type: string}
        unit: {type: string}
        clusters: {type: array, items: {type: string}, description: "The clusters in which the event happened, if there are several. `cluster` is then absent."}
        group: {type: string, description: "The group whose rollout the event is about. Each member has such an event, with the same `at`."}
        request_id: {type: string, description: "The `X-Request-Id` of the request that caused the event. Absent if unknown."}
        trace_id: {type: string, description: "The trace ID of that request. Absent if the request was not traced."}
        project: {type: string, description: "The project of the deployment or package. Absent for the default project, and for resources that belong to no project."}
        by: {type: string, description: "The principal that requested the change, such as `token:ID` or `local:UID`. Absent if no user requested it, or if the user is unknown."}
        by_name: {type: string, description: "The display name of that principal at the time. Absent if it had none."}
    DeploymentStatus:
      type: object
      description: "The status of a deployment or of a single unit."
      required: [id, status, phase, message, last_updated]
      properties:
        id: {type: string}
        status: {type: string, description: "The overall status: `Running`, `Down` or `Pending`."}
        phase: {type: string}
        message: {type: string, nullable: true}
        last_updated: {type: string}
        condition: {type: string, description: "The condition of the deployment. Absent in the status of a unit."}
        units:
          type: array
          description: "The units of the deployment. Absent in the status of a unit."
          items:
            $ref: '#/components/schemas/UnitStatus'
    DeploymentRecord:
      type: object
      description: "A unit as reported by the CRM that runs it."
      required: [id, deployment_unit_id, package_name, class_key, target_environment, cluster_name, status, nfr_compliance, resource_refs, created_at, updated_at, partition_count]
      properties:
        id: {type: string}
        deployment_unit_id: {type: string}
        package_name: {type: string}
        class_key: {type: string}
        target_environment: {type: string}
        cluster_name: {type: string, nullable: true}
        status:
          type: object
          properties:
            condition: {type: string}
            phase: {type: string}
            message: {type: string, nullable: true}
            last_updated: {type: string}
            functions:
              type: array
              items:
                type: object
                properties:
                  function_key: {type: string}
                  service: {type: string}
                  port: {type: integer}
                  predicted_url: {type: string}
                  observed_url: {type: string, nullable: true}
                  template: {type: string}
                  ready: {type: boolean, nullable: true}
                  reason: {type: string, nullable: true}
                  message: {type: string, nullable: true}
                  last_transition_time: {type: string, nullable: true}
        nfr_compliance:
          type: object
          description: "Whether the unit meets its non-functional requirements."
          nullable: true
          properties:
            overall_status: {type: string}
            throughput_status: {type: string, nullable: true}
            latency_status: {type: string, nullable: true}
            availability_status: {type: string, nullable: true}
            last_checked: {type: string}
        resource_refs:
          type: array
          description: "The Kubernetes resources that belong to the unit."
          items:
            type: object
            properties:
              kind: {type: string}
              name: {type: string}
              namespace: {type: string, nullable: true}
              uid: {type: string, nullable: true}
        created_at: {type: string}
        updated_at: {type: string}
        partition_count: {type: integer}
        metrics:
          $ref: '#/components/schemas/RuntimeMetrics'
    Topology:
      type: object
      required: [nodes, edges, timestamp]
      properties:
        nodes:
          type: array
          items:
            type: object
            properties:
              id: {type: string}
              node_type: {type: string}
              status: {type: string, enum: [healthy, unknown, degraded, unhealthy]}
              metadata:
                type: object
                additionalProperties: {type: string}
              deployed_classes:
                type: array
                items: {type: string}
        edges:
          type: array
          items:
            type: object
            properties:
              from_id: {type: string}
              to_id: {type: string}
              metadata:
                type: object
                additionalProperties: {type: string}
        timestamp:
          type: object
          nullable: true
          properties:
            seconds: {type: integer}
            nanos: {type: integer}
    UnitStatus:
      type: object
      description: "The control plane's record of a unit, which is one deployment in one cluster."
      properties:
        id: {type: string}
        deployment_key: {type: string}
        cluster: {type: string}
        generation: {type: integer}
        phase: {type: string, enum: [PENDING, DEPLOYING, RUNNING, DOWN, DELETING], description: "The stage of the unit's life cycle. `PENDING`: the CRM has not confirmed the unit yet. `DEPLOYING`: the CRM accepted it and is starting it. `RUNNING`: the CRM reports that it runs. `DOWN`: the CRM reports that it is down, or rejected it permanently. `DELETING`: its removal is not confirmed yet."}
        crm_id: {type: string, description: "The ID by which the CRM knows the unit. Absent until the CRM has responded."}
        message: {type: string}
        last_error: {type: string}
        attempts: {type: integer}
        last_transition_time: {type: string, format: date-time}
        next_retry_at: {type: string, format: date-time, description: "When the last failed call to the CRM will be retried. Absent if no call failed."}
        revision: {type: integer, description: "The revision of the deployment to which the unit belongs."}
        stands_for: {type: string, description: "Identifies the unit's desired content: it is the ID that the unit would get if it were created anew. Absent if it equals `id`, as it does for a unit that was never changed in place."}
        runs: {type: string, description: "Identifies the unit's previous content. Present until the cluster has accepted the new content, which `stands_for` identifies. Absent if no change is in progress."}
        grid: {type: string, description: "A digest of the settings with which the unit's data grid was created. Absent if unknown."}
        stateful: {type: boolean, description: "True if the unit's data grid holds objects. Objects that exist only in its memory are lost when it stops."}
        copies: {type: boolean, description: "True if the unit's data grid replicates its objects to the data grids of the deployment's other units."}
        served: {type: boolean, description: "True if the unit has run at some point, so its data grid may hold objects."}
        grid_pod: {type: string, description: "Identifies the data grid's process when the unit was last seen running. The value changes when the data grid restarts. Absent if unknown."}
        images:
          type: object
          description: "The images in the pod of that process."
          properties:
            data_grid: {type: string}
            guard: {type: string}
            next: {type: string, description: "The image that a restart would give the data grid, if the CRM has named another one. It does that only when the unit changes, or when a restart is prepared."}
            failure: {type: string, description: "Why the data grid did not start with `next`, and got its former image back."}
        modules:
          type: object
          description: "Whether the unit's data grid has loaded its WebAssembly modules."
          properties:
            state: {type: string, enum: [compiling, loaded, failed, unverified], description: "The state of the modules. `unverified` means that the unit runs, but the control plane cannot check its modules."}
            message: {type: string, description: "An explanation of any state other than `loaded`."}
            grid_pod: {type: string, description: "Identifies the data grid process that was checked."}
            shards: {type: integer, description: "The highest number of shards that were seen open while the modules were compiling."}
            dead_methods: {type: string, description: "The names of the methods that fail because their module did not load, or `all`."}
            retries: {type: integer, description: "How many times the data grid has started again after a failure, counted since the modules last loaded."}
            never_ran: {type: boolean, description: "True if the unit was seen before its data grid first started, and has not run since."}
            cached: {type: boolean, description: "True if the data grid gets all modules from its site's agent, and so can start while the site is offline."}
            inherited: {type: boolean, description: "True if the data grid process may have started before this release of the control plane was running."}
        volume:
          $ref: '#/components/schemas/UnitVolume'
        in_wave: {type: boolean, description: "True if the unit has changed, and its wave has yet to pass its soak and check."}
        volume_id: {type: string, description: "The id that a guard last found on the unit's claim. Another id on the same claim means that its files were lost."}
        site_replaced: {type: integer, description: "The time of the last join with `replace` after which the unit was seen on its volume, in milliseconds since 1970."}
        disk:
          type: object
          description: "What the guard of the unit's volume has reported. Absent if the unit has no guard; a power cut then loses the writes of up to 35 seconds. It does not change the phase."
          properties:
            sync: {type: string, enum: [always, periodic], description: "A power cut loses no acknowledged write with `always`, and those of about a second with `periodic`. Absent if nothing is known to sync the writes."}
            reason: {type: string, description: "Why `sync` is less than the deployment asks for: `NotMarked`, `OtherFileSystem`, `SyncFails`, `GuardSilent` or `GuardDropped`."}
            message: {type: string, description: "The cause of `SyncFails` or `GuardDropped`."}
            full: {type: string, enum: [now, earlier], description: "`now` means that the volume is full, and writes fail. `earlier` means that the data grid has run on after room returned, so its next start may delete the writes since then."}
            backup: {type: string, description: "The id of the backup that the leader has made because `full` is `earlier`."}
            grid_hangs: {type: boolean, description: "True if the data grid has neither answered its guard nor written for a minute."}
            serves_objects: {type: boolean, description: "True if the guard reads the objects from the files, for listings, exports and backups."}
            published: {type: string, description: "The publications on the volume, in a form that may change. Programs should use `listPublications`."}
        gateway_failure: {type: string, description: "Why calls through the cluster's gateway do not reach the unit. It does not change the phase."}
        needs_uplink: {type: array, items: {$ref: '#/components/schemas/OfflineObstacle'}, description: "At a site, the first ten containers of the unit that could not start offline."}
        unchecked: {type: boolean, description: "True if the unit has caught up with the good revision, and has yet to pass its check."}
        package_version: {type: string, description: "The newest version of the package that had the unit's content. Absent until the control plane uses versions."}
        unmet_constraint: {type: string, description: "Says which dependency runs in the cluster with a version that the unit's own rules out."}
        fails_check: {type: boolean, description: "True if the last call of the rollout's check that reached the unit failed."}
        trouble: {type: string, description: "Why the deployment does not work in this cluster. It lasts until a unit runs there again."}
        excuse: {type: string, description: "How the site was already failing before its change. A failure there then does not count against the revision."}
        changed_from: {type: integer, description: "The revision that served before a change, until the site's units run again."}
        setback:
          type: object
          description: The last change was taken back, because the site could not pull an image or lacked room.
          properties:
            revision: {type: integer, description: "With `generation`, the rollout that goes on without the site."}
            generation: {type: integer}
            at: {type: integer, description: "In milliseconds since 1970."}
            why: {type: string}
        verdict:
          type: object
          description: Whether the unit works, by the last report of its cluster. The lists of units have it, and watches do not.
          properties:
            level: {type: string, enum: [Well, Changing, Warning, Failing]}
            reason: {type: string, description: "The cause of a warning or a failure, such as `DataGridHangs`, `CheckFails`, `GatewayFailing` or `CallFailed`."}
            message: {type: string}
            next: {type: string, description: "The command for the next step, unless `message` has that step."}
        check_failure:
          type: object
          description: The check has failed three times between releases, and has not passed since. The deployment then has the condition `Answers`.
          properties:
            message: {type: string}
            command: {type: string, description: "It repeats the call."}
        started_empty: {type: boolean, description: "True for four days after `emptied_at`."}
        inherits_claim: {type: boolean, description: "True if an earlier unit has served from the same claim."}
        runtime_generation: {type: integer, description: "A generation that the unit's ClassRuntime has had. A lower one means that the site has started from an old disk."}
        emptied_at: {type: integer, description: "When the leader last saw that the volume had lost its files, in milliseconds since 1970. A restore clears it, and so does the decision whether objects are lost."}
        losses: {type: integer, description: "The number of the site's open losses."}
        recovering: {type: boolean, description: "True while a recovery of those losses runs."}
        went_back: {type: integer, description: "When the site was last seen to have started from an old disk, in milliseconds since 1970."}
        backup_failure: {type: string, description: "Why the scheduled backups of this cluster have begun to fail."}
        not_backed_up: {type: string, description: "Why a running unit on a volume gets no backups: `BackupNotSet`, `NoBackupDestination`, `DestinationNotShared` or `BackupNeedsGuard`."}
        lacks_volume: {type: boolean, description: "True if a running unit has its objects in memory, because it could not get its default volume."}
        delivery:
          type: object
          description: "A publication that does not reach this cluster."
          properties:
            publication: {type: string, description: "Its name."}
            message: {type: string, description: "The cause."}
            failed: {type: boolean, description: "True if the cause is the error of the last attempt."}
            stuck: {type: boolean, description: "True if the site was online for ten minutes without progress."}
            behind_restore: {type: boolean, description: "True if the delivery waits for a restore that is stuck."}
        old_pods: {type: boolean, description: "True if the unit runs, but a stopping pod of its previous content may still answer calls."}
        claim: {type: string, description: "Present if a restore has moved the data grid to another claim than `volume.claim`: the name of that claim."}
        old_revision: {type: integer, description: "Present if the unit's change is taken back when the window of its cluster closes before it has begun: the revision that serves until then."}
        successor: {type: string, description: "The content that the cluster gets when this unit is gone. Present only while the unit is being deleted to make room for another."}
        untried: {type: boolean, description: "True if the deployment runs everywhere, and has not run at this site since the site matched. Such a site fails no rollout that another site runs."}
        verification:
          type: object
          description: 'Present after a restore, or if the unit was found without a record, until the record is trusted again.'
          properties:
            state:
              type: string
              description: '`Unverified`: the cluster has yet to be compared. `Unseen`: the CRM has the unit, and the comparison needs access to Kubernetes. `Differs`: the unit runs something else than the documents say. `Found`: the unit was taken over, and no revision has passed since.'
            functions: {type: string, description: "A digest of the functions that are compared."}
        stuck: {type: boolean, description: "True if the unit is `DEPLOYING`, and a pod cannot start without help. `message` says why."}
        reason:
          type: string
          description: >-
            The code of `message`, for programs. Absent if the message has none. A later release may add codes.
            A pod can't start: `SecretMissing`, `PullSecretSuspected`, `ImagePullFailed`, `PodsRefused`, `Unschedulable`,
            `ScaledToZero`, `MachineLost`, `OutOfMemory`, `ContainerFails`, `NeverReady`, `Terminating`.
            The unit fails otherwise: `Refused`, `NoVolume`, `VolumeUnusable`, `ShardDamaged`, `ModuleFailed`.
            It waits: `WaitingForCluster`, `AwaitingAccess`, `AwaitingFunctions`, `AwaitingVolume`, `AwaitingDataGrid`,
            `LoadingModules`, `Recreating`, `Protecting`, `ObjectsAtStake`.
            It is no longer wanted: `HandedOver`, `AwaitingCopies`, `ObjectsCarried`. Its change was taken back: `WindowClosed`.
            No check has shown that its data grid writes to disk, or has loaded its modules: `NotVerified`.
            It runs without its `odgm.cpu_limit`: `CallsOverlap`.
        part: {type: string, description: "The part whose pod can't start: `function` or `data grid`. Absent if `message` is about something else."}
        function: {type: string, description: "The key of that function."}
        adoption: {type: string, description: "Present only while a unit of the platform's legacy package manager is being taken over. `open`: the unit is adopted as soon as the deployment's plan has a unit in this cluster. `held`: the legacy package manager replaced this unit with another; this one is left unchanged until you delete it or its deployment."}
    RuntimeState:
      type: object
      description: "The status, health and metrics of a class runtime. The control plane writes runtime states for its units, and clients can write their own."
      required: [key]
      properties:
        resource_version: {type: integer, readOnly: true}
        generation: {type: integer, readOnly: true}
        created_at: {type: string, format: date-time, readOnly: true}
        updated_at: {type: string, format: date-time, readOnly: true}
        project: {type: string, readOnly: true, description: "The project to which the runtime state belongs. Absent for the default project."}
        by: {type: string, readOnly: true, description: "The principal whose request created the current generation, such as `token:ID` or `local:UID`. Absent if unknown."}
        by_name: {type: string, readOnly: true, description: "The display name of that principal at the time. Absent if it had none. Display names are not unique."}
        cluster: {type: string, readOnly: true, description: "The cluster that runs the unit. Absent if a client wrote the runtime state."}
        key: {type: string, description: "The key of the runtime state. If the control plane wrote the state, this is the ID of the unit."}
        class_key: {type: string}
        deployment_id: {type: string}
        status: {type: string, description: "The status of the runtime. For a unit, it is `PENDING`, `DEPLOYING`, `RUNNING`, `DOWN` or `DELETING`."}
        health: {type: string, description: "The health of the runtime. For a unit, it is `HEALTHY`, `DEGRADED`, `UNHEALTHY` or `UNKNOWN`."}
        metrics:
          $ref: '#/components/schemas/RuntimeMetrics'
        last_updated: {type: string, format: date-time}
    RuntimeMetrics:
      type: object
      properties:
        cpu_usage: {type: number, description: "The CPU usage, in cores."}
        memory_usage: {type: number, description: "The memory usage, in bytes."}
        request_count: {type: integer}
        error_count: {type: integer}
        average_latency: {type: number, description: "The average latency, in milliseconds."}
    ClusterInfo:
      type: object
      description: "A cluster with its health, as shown in lists."
      properties:
        name: {type: string}
        health:
          $ref: '#/components/schemas/ClusterHealth'
        base_url: {type: string, description: "The address of the cluster's CRM."}
        protocol: {type: string, enum: [http, grpc]}
        labels:
          type: object
          additionalProperties: {type: string}
        environments:
          type: array
          description: "Additional names by which deployments can target the cluster."
          items: {type: string}
        weight: {type: integer, description: "The cluster's relative share of the load. A cluster of weight 200 gets twice as many units as one of weight 100. With 0, it gets only deployments that target it by name."}
        window: {type: string, description: "When the serving units of the cluster may change."}
        previous_window: {type: string, description: "The window that a freeze has replaced."}
        next_window:
          type: object
          description: "The present or the next period in which the window is open. Absent if the cluster has no window, or is frozen."
          properties:
            opens: {type: string, format: date-time, description: "Absent if the window is open."}
            closes: {type: string, format: date-time, description: "Absent if the window never closes."}
        protected: {type: boolean, description: "True if only protected deployments are placed in the cluster."}
        cordoned: {type: boolean, description: "True if nothing new is placed in the cluster."}
        draining: {type: boolean, description: "True if the cluster's units are being moved to other clusters."}
        managed_by: {type: string, enum: [config, api], description: "Whether the cluster comes from the nodes' configuration or was added through the API."}
        units: {type: integer, description: "The number of units recorded in the cluster."}
        capacity: {type: integer, description: "The maximum number of units. Absent if there is no limit."}
        resource_version: {type: integer}
    Cluster:
      type: object
      required: [name, base_url]
      description: 'A cluster is a Kubernetes cluster, or a namespace of one, with a CRM, in which deployments can run. This document says how to reach the CRM and which deployments the cluster can get. It holds no credentials: each node of the control plane reads them from the folder with the cluster''s name below `crm.secrets_dir`.'
      properties:
        resource_version:
          type: integer
          readOnly: true
          description: 'The index of the last change to this document. It is also the value of the `ETag` header.'
        generation:
          type: integer
          readOnly: true
          description: 'A counter that starts at 1 and goes up each time the desired state changes.'
        created_at:
          type: string
          format: date-time
          readOnly: true
          description: 'The time when the document was created.'
        updated_at:
          type: string
          format: date-time
          readOnly: true
          description: 'The time when the document was last changed.'
        by:
          type: string
          readOnly: true
          description: 'The caller whose request created the current generation, such as `token:ID` or `local:UID`. It is absent if the caller is unknown.'
        by_name:
          type: string
          readOnly: true
          description: 'The name that the caller had at that time, if any. Several callers can have the same name.'
        name:
          type: string
          description: 'The name by which deployments target the cluster. It has at most 63 letters, digits, `_` and `-`.'
          x-change: identity
        base_url:
          type: string
          description: 'The address of the cluster''s CRM, such as `http://crm.edge-1:8088`; you can also write this field as `url`. It begins with `http://` or `https://` and has no credentials, query or fragment. For gRPC, it has no path either. If a new address leads to another CRM, the units are created there without their objects, and the units at the old address are left running.'
          x-change: nothing
        protocol:
          type: string
          enum: [http, grpc]
          description: 'How the control plane calls the CRM. The platform''s CRM uses `grpc`, and `http` is for CRMs with a REST API.'
          x-default: 'detected: `http` until the CRM turns out to use gRPC; `grpc` if `kubernetes` is set'
          x-change: nothing
        labels:
          type: object
          description: 'Up to 100 labels that a deployment''s `placement` can refer to, such as `{zone: eu-1}`. Names and values follow the rules for Kubernetes labels. If a changed label no longer meets a deployment''s `selector` or `requirements`, the deployment leaves the cluster, unless no other cluster fits.'
          x-change: placement
          additionalProperties: {type: string}
        environments:
          type: array
          description: 'The environments that the cluster belongs to, such as `[production]`; a deployment that targets an environment runs in some of its clusters. A name has at most 63 letters, digits, `_` and `-`. If a cluster has the same name as an environment, a target with that name means the cluster.'
          x-change: placement
          items: {type: string}
        weight:
          type: integer
          description: 'The cluster''s share of new units, from 0 to 10,000. A cluster of weight 200 gets about twice as many units as a cluster of the same size with weight 100. With 0, it gets only the deployments that name it. A change does not move existing units.'
          x-default: '100, or 0 with an agent'
          x-change: nothing
        capacity:
          type: integer
          description: 'The largest number of units in the cluster, from 1 to 1,000,000. A full cluster gets no new deployments, not even those that name it. Lowering the number does not remove existing units.'
          x-default: 'the limit that the CRM reports, otherwise no limit'
          x-change: nothing
        protected:
          type: boolean
          description: 'If true, only deployments with `protected: true` are placed in the cluster. Protecting is refused while other deployments have units there. A write that omits the field keeps the stored value.'
          x-default: 'the stored value; a new cluster is protected if all other clusters of one of its environments are'
          x-change: placement
        cordoned:
          type: boolean
          description: 'If true, the cluster gets no new deployments, and those that it has stay. `oprc-pm cordon` and `oprc-pm uncordon` set this field. `oprc-pm apply` never ends a cordon, even if the file says `false`.'
          x-change: nothing
        draining:
          type: boolean
          description: 'If true, the cluster gets no new deployments, and those that it has move away, unless they fit nowhere else or would lose objects. `oprc-pm drain` sets this field and `oprc-pm uncordon` clears it. `oprc-pm apply` never ends a drain, even if the file says `false`.'
          x-change: placement
        window:
          type: string
          description: 'When the serving units of the cluster may change, such as `Mon-Fri 01:00-05:00 Europe/Oslo`. The days are optional, and the zone is not. `never` freezes the cluster. A write that omits the field keeps the stored window, and `always` ends it.'
          x-default: 'always'
          x-change: nothing
        timeout:
          type: string
          description: 'How long one call to the CRM can take. Write a duration above zero such as `30s`, or a number of seconds.'
          x-default: '`10s`'
          x-change: nothing
        retry_attempts:
          type: integer
          description: 'How many times in total a read from the CRM is attempted before it fails, up to 100; 0 and 1 both mean once. It does not limit the calls that deploy, change or delete units, which are repeated until they succeed.'
          x-default: '3'
          x-change: nothing
        max_concurrency:
          type: integer
          description: 'The largest number of calls that the leader makes to the CRM at the same time to manage units, from 1 to 10,000. On each node, reads for users have a separate limit of the same size.'
          x-default: '8'
          x-change: nothing
        auth:
          type: object
          description: 'How the control plane authenticates to the CRM. The credentials are not part of this document. Put them on every node, in the folder with the cluster''s name below `crm.secrets_dir`.'
          x-default: 'a bearer token if the node has one for the cluster, otherwise no authentication'
          x-change: nothing
          properties:
            type:
              type: string
              enum: [none, bearer, basic, certificate]
              description: '`bearer` sends the token from the file `token`, and `basic` sends `username` with the password from the file `password`. `certificate` uses the client certificate in the files `tls.crt` and `tls.key`, and needs an `https://` address. `none` sends no token or password.'
              x-default: '`none` if `auth` is present'
            username:
              type: string
              description: 'The user name for the type `basic`, which requires it; other types refuse it. It has at most 256 bytes and no colon.'
        tls:
          type: object
          description: 'How the control plane verifies the CRM''s certificate. It applies only if `base_url` begins with `https://`; otherwise calls are not encrypted.'
          x-change: nothing
          properties:
            ca_pem:
              type: string
              description: 'The certificates of the authorities to trust, as PEM text. Any other content, such as a private key, is refused.'
              x-default: 'the file `ca.crt` in the cluster''s folder below `crm.secrets_dir`, otherwise the system''s authorities'
            server_name:
              type: string
              description: 'The host name that the CRM''s certificate must contain.'
              x-default: 'the host in `base_url`'
            insecure:
              type: boolean
              description: 'If true, the CRM''s certificate is not verified. Anyone on the network path can then pose as the CRM, so use this only for tests.'
        kubernetes:
          type: object
          description: 'Access to the Kubernetes API of a cluster with the protocol `grpc`. The control plane needs it to change functions without losing objects, and for volumes, secrets, logs and `invoke`. Each node uses the file `kubeconfig` in the cluster''s folder below `crm.secrets_dir`, or else the service account of its own pod.'
          x-default: 'detected by the control plane'
          x-change: nothing
          properties:
            namespace:
              type: string
              description: 'The Kubernetes namespace in which the CRM creates its units.'
              x-default: 'the namespace of the kubeconfig''s context, or of the node''s own pod'
            context:
              type: string
              description: 'The context to use from the cluster''s kubeconfig.'
              x-default: 'the kubeconfig''s current context'
        detected:
          type: array
          description: 'Lists which of the fields `protocol` and `kubernetes` you left out, so that the control plane detects their values. The control plane maintains this list, so you do not need to write it. To set such a field yourself in an exported file, also remove it from this list.'
          x-change: nothing
          items: {type: string, enum: [protocol, kubernetes]}
        previous_window:
          type: string
          readOnly: true
          description: 'The window that a freeze has replaced. `oprc-pm clusters window previous` brings it back.'
        managed_by:
          type: string
          enum: [config, api]
          readOnly: true
          description: 'Where the cluster is defined. With `config`, it comes from the setting `crm.clusters` and can be changed only there, apart from cordons and drains. With `api`, a user added it.'
        health:
          readOnly: true
          description: 'The health of the cluster, as the probes of its CRM show it.'
          allOf:
            - $ref: '#/components/schemas/ClusterHealth'
        units:
          type: integer
          readOnly: true
          description: 'The number of units in the cluster.'
    ClusterHealth:
      type: object
      description: "The health of a cluster, based on the leader's probes and on what the cluster's CRM reports."
      properties:
        cluster_name: {type: string}
        status: {type: string, description: "The health status: `Healthy`, `Degraded`, `Unhealthy` or `Unknown`."}
        crm_version: {type: string, nullable: true}
        last_seen: {type: string, format: date-time, nullable: true, description: "When the CRM was last reached. If it has never been reached, the value is `0001-01-01T00:00:00Z`, or null if the setting `compatible` is `field`."}
        stale:
          type: boolean
          description: "True if this health was recorded before the current leader took over, and the leader has not probed the CRM yet. This lasts only a moment after a change of leader."
        node_count: {type: integer, nullable: true}
        ready_nodes: {type: integer, nullable: true}
        availability: {type: number, nullable: true}
        reason: {type: string, description: "A machine-readable reason for the status. For a healthy cluster, it names something that the cluster still lacks, if anything."}
        message: {type: string, description: "A human-readable explanation of `reason`."}
        since: {type: string, format: date-time, description: "When the status last changed. Absent if the status was never known."}
        circuit: {type: string, enum: [closed, open, half_open], description: "The state of the circuit breaker for calls to the CRM. `closed`: calls are sent. `open`: no calls are sent. `half_open`: only probes are sent. Absent if the cluster is not being probed."}
        in_place: {type: boolean, description: "True if units in this cluster can be changed in place, without losing their objects."}
        agent:
          type: object
          description: "The state of the cluster's agent. Absent if the cluster is connected directly."
          required: [connected]
          properties:
            connected: {type: boolean}
            since: {type: string, format: date-time, description: "When the agent connected, or when the leader first missed it. Absent if no agent has ever connected."}
            replaced_at: {type: string, format: date-time, description: "When the agent of a new machine first connected, after a join with `replace`. Absent if the machine was never replaced."}
            version: {type: string, description: "The release of the agent that connected last."}
            revoked: {type: boolean, description: "True if the agent's token was revoked, and no agent has connected with a new one."}
            lacks_authorities: {type: boolean, description: "True if the agent has not confirmed that it has stored the present certificate authorities of the nodes."}
            namespace: {type: string, description: "The namespace in which the agent runs."}
            kubectl: {type: boolean, description: "True if the site had consented to the admins' kubectl when a node last asked."}
            trouble: {type: string, description: "Why the agent can't read its Kubernetes, if it has told of that since its last connection."}
        offline_start:
          type: object
          description: "Whether the classes of a site would start after a power cut without its uplink. They would if both members are absent. The object is absent if the cluster has no agent or no unit, or if the leader has not looked at its pods yet."
          properties:
            obstacles: {type: array, items: {$ref: '#/components/schemas/OfflineObstacle'}, description: "The first ten obstacles in the gateway, the router and the agent."}
            units: {type: integer, description: "The number of units that have `needs_uplink`."}
        trouble:
          type: object
          description: "The worst that is known about the cluster, including its classes. Absent if all is well, and in a watch."
          required: [state, why]
          properties:
            state: {type: string, description: "`Failing` if some class does not work, `Warning` if something else needs attention, or else the value of `status`."}
            why: {type: string, description: "The cause, for people. It names no deployment."}
        vitals:
          type: object
          description: "The figures of a site, for which the leader asks its agent once a minute. A change of the figures alone causes no event in a watch."
          required: [at, clock_ahead_seconds]
          properties:
            at: {type: string, format: date-time, description: "When the leader got the figures."}
            disk:
              type: object
              description: "The fullest disk among the volumes of the agent and of the guarded units. Absent if the agent runs outside a pod."
              required: [used_bytes, free_bytes]
              properties:
                used_bytes: {type: integer}
                free_bytes: {type: integer, description: "The free bytes, without the reserve for root."}
                claim: {type: string, description: "A claim on that disk."}
                shared: {type: boolean, description: "True if the claim is only a folder on a machine's disk, so that its size has no effect."}
            clock_ahead_seconds: {type: integer, description: "How far the site's clock is ahead of the leader's. It is negative if the clock is behind."}
            disk_low: {type: boolean, description: "True from 80 % of the disk, until it is back at 75 %."}
            clock_wrong: {type: boolean, description: "True if the clock is more than five minutes off, until it is within four."}
            evicted_for: {type: string, description: "`disk` or `memory` while the lack of that keeps evicted pods from starting again."}
            images:
              type: object
              description: "The images that the site has."
              properties:
                crm: {type: string, description: "The image of the CRM."}
                guard: {type: string, description: "The image that a restart gives a guard."}
            attention: {type: string, description: "What needs attention, and what to do. Absent if all is well."}
        unwatched: {type: boolean, description: "True if the Role in the cluster's Kubernetes lacks the right to watch. The leader then polls each unit every 10 seconds."}
        access_unknown: {type: boolean, description: "True if the node does not know yet whether it has access to the cluster's Kubernetes. A new class with objects waits for that answer."}
        fence:
          type: object
          description: "The fencing state, which lets the CRM reject calls from a control plane or leader that was replaced. Calls carry the leader's election term, and the CRM rejects terms older than those it has seen."
          properties:
            holder: {type: string, description: "The last control plane that the CRM is known to have obeyed."}
            address: {type: string, description: "The address of the CRM at that time."}
            base: {type: integer, description: "The offset that is added to the terms sent to the CRM, because it has seen higher terms than this control plane's."}
            proven: {type: boolean, description: "True if the CRM has carried out a change requested by the control plane in `holder`. A successful read is not proof, because not every CRM checks the term of a read."}
        load:
          type: object
          description: "The load of the cluster. Absent if the CRM does not report it."
          properties:
            units: {type: integer, description: "The current number of units."}
            capacity: {type: integer, description: "The maximum number of units."}
            cpu: {type: number, description: "The fraction of CPU in use, from 0 to 1."}
            memory: {type: number, description: "The fraction of memory in use, from 0 to 1."}
    OfflineObstacle:
      type: object
      description: "A container that needs its site's uplink to start."
      required: [reason, workload, container]
      properties:
        reason: {type: string, description: "`PlatformPullsImage`, `DataGridPullsImage`, `FunctionHasLatest`, `FunctionPullsImage` or `ContainerPullsImage` if the container has the pull policy `Always`. Otherwise `ImagePullFailed`, `ModuleNotCached`, `ModuleNotFromAgent` or `AgentWithoutVolume`."}
        workload: {type: string, description: "The label `app` of the container's pod. In a unit, it is the name of a Kubernetes Deployment."}
        container: {type: string, description: "The name of the container."}
        needs: {type: string, description: "The image or the module that the container needs."}
        release: {type: string, description: "The Helm release that installed the gateway or the router."}
    RestoreOutcome:
      type: object
      properties:
        status: {type: string, enum: [restored]}
        index: {type: integer, description: "The log index of the state after the restore."}
        from_cluster: {type: string, description: "The ID of the control plane that was backed up."}
        from_index: {type: integer, description: "The log index at which the backup was taken."}
        content_digest: {type: string, description: "A digest of the backup's contents. It is the same for the same state, whichever control plane holds it."}
        documents:
          type: object
          description: "The number of restored documents of each kind."
          additionalProperties: {type: integer}
    StoredBackup:
      type: object
      properties:
        name: {type: string}
        destination: {type: string, description: "The location of the backup, without credentials."}
        created_at: {type: string, format: date-time}
        index: {type: integer, description: "The log index at which the backup was taken."}
        size: {type: integer, description: "The size of the backup, in bytes."}
        cluster_id: {type: string, description: "The ID of the control plane that was backed up."}
    RunningBackup:
      type: object
      description: "The backup that the responding node is currently creating."
      required: [since, destination, step, done, size]
      properties:
        since: {type: string, format: date-time}
        destination: {type: string}
        step: {type: string, enum: [reads, writes, checks], description: "The current step. `reads`: the state is read into a file on the node. `writes`: the file is written to the destination. `checks`: the backup is read back to verify it."}
        done: {type: integer, description: "The number of bytes processed so far in this step."}
        size: {type: integer, description: "The total number of bytes in this step, or 0 while it is unknown."}
    Grant:
      type: object
      description: "Gives a role to a principal or a group, in one project or in all projects."
      properties:
        id: {type: string}
        principal: {type: string, description: "The principal that has the role, as `token:ID` or `ISSUER:SUBJECT`. Absent if `group` is set."}
        group: {type: string, description: "The group that has the role, as `ISSUER:GROUP`. Absent if `principal` is set."}
        role: {type: string, enum: [viewer, publisher, developer, releaser, operator, admin]}
        project: {type: string, description: "The project in which the role applies. `*` means all projects."}
        managed_by: {type: string, description: "Set to `config` if the grant comes from the file named by the setting `auth.grants_file`."}
        created_at: {type: string, format: date-time}
        created_by: {type: string}
    Project:
      type: object
      properties:
        name: {type: string}
        created_at: {type: string, format: date-time, readOnly: true}
        created_by: {type: string, readOnly: true, description: "The principal that created the project. Shown only to admins."}
        limits: {$ref: '#/components/schemas/ProjectLimits'}
        usage:
          type: object
          readOnly: true
          description: "The current usage of each resource that `limits` can restrict."
          required: [packages, deployments, bytes]
          properties:
            packages: {type: integer}
            deployments: {type: integer, description: "The number of deployments, including those that are being deleted."}
            bytes: {type: integer, description: "The stored size of what users wrote in the project's documents, in bytes."}
    ProjectLimits:
      type: object
      description: "The quotas of a project. A quota that is absent or 0 means no limit."
      properties:
        packages: {type: integer, minimum: 0, description: "The maximum number of packages."}
        deployments: {type: integer, minimum: 0, description: "The maximum number of deployments."}
        bytes: {type: integer, minimum: 0, description: "The maximum total size of what users wrote in packages, deployments and runtime states, in bytes."}
    ProjectMove:
      type: object
      description: "The result of moving packages to a project."
      required: [project, packages, deployments]
      properties:
        project:
          type: string
        status:
          type: string
          enum: [updated, unchanged]
        would:
          type: string
          description: "What the request would do. Returned instead of `status` in a dry run."
          enum: [update, nothing]
        packages:
          type: array
          items:
            type: string
        deployments:
          type: array
          description: "The deployments of those packages, which move with them."
          items:
            type: string
        secrets:
          type: object
          description: "Maps each deployment to the full names of the Kubernetes Secrets that it uses in the new project."
          additionalProperties:
            type: array
            items:
              type: string
    Artifact:
      type: object
      description: "A stored WebAssembly module."
      required: [id, size, url, has_source]
      properties:
        id: {type: string, description: "The SHA-256 hash of the module, in hexadecimal."}
        size: {type: integer, description: "The size of the module, in bytes."}
        url: {type: string, description: "The URL from which units download the module."}
        has_source: {type: boolean}
        source_package: {type: string}
        source_function: {type: string, description: "The key of the class from whose source the module was built."}
        built_at: {type: string, format: date-time}
        unused: {type: boolean, description: "True if no stored document refers to the module. Reported only in lists."}
    ScriptRequest:
      type: object
      description: "A request to build, deploy or test a script, which is the source code of a class."
      required: [source]
      properties:
        source: {type: string, description: "The source code, at most 1 MiB."}
        language: {type: string, default: typescript}
        package_name: {type: string, description: "The name of the package. Used to build and deploy."}
        class_key: {type: string, description: "The key of the class. Used to build and deploy."}
        function_bindings:
          type: array
          description: "The methods that can be called. Used only to deploy. If absent or empty, the stored bindings are kept. If none are stored either, one binding is created with the name of the class."
          items:
            type: object
            required: [name]
            properties:
              name: {type: string}
              stateless: {type: boolean}
        target_envs: {type: array, description: "The clusters to deploy to. Used only to deploy. If absent or empty, the stored targets are kept.", items: {type: string}}
        method_name: {type: string, description: "The method to call. Used only to test."}
        payload: {description: "The payload of the call, as any JSON value. Used only to test."}
        initial_state: {description: "The state of the object before the call, as any JSON value. Used only to test."}
    ScriptAnswer:
      type: object
      required: [success]
      properties:
        success: {type: boolean}
        deployment_key: {type: string}
        artifact_id: {type: string}
        artifact_url: {type: string}
        wasm_size: {type: integer, description: "The size of the compiled module, in bytes."}
        source_stored: {type: boolean}
        errors: {type: array, items: {type: string}}
        message: {type: string}
        warnings: {type: array, items: {type: string}, description: "The messages of the response's `Warning` headers."}
    ScriptTest:
      type: object
      required: [success, logs, durationMs]
      properties:
        success: {type: boolean}
        result: {description: "The value that the method returned, as any JSON value."}
        finalState: {description: "The state of the object after the call, as any JSON value."}
        logs:
          type: array
          items:
            type: object
            required: [level, message]
            properties:
              level: {type: string}
              message: {type: string}
        error: {type: string}
        durationMs: {type: number}
    ScriptSource:
      type: object
      required: [package, function, source, language]
      properties:
        package: {type: string}
        function: {type: string}
        source: {type: string}
        language: {type: string}
    NewProject:
      type: object
      required: [name]
      properties:
        name: {type: string, description: "The name of the project: up to 63 lower-case letters, digits and dashes, starting with a letter. The project named `shared` is special, because anyone who can read at least one project can also read `shared`."}
        limits: {$ref: '#/components/schemas/ProjectLimits'}
    NewGrant:
      type: object
      properties:
        principal: {type: string, description: "The principal that gets the role, as `token:ID` or `ISSUER:SUBJECT`. Set either `principal` or `group`."}
        group: {type: string, description: "The group that gets the role, as `ISSUER:GROUP`."}
        role: {type: string, enum: [viewer, publisher, developer, releaser, operator, admin]}
        project: {type: string, description: "The project in which the role applies, or `*` for all projects. Defaults to all projects. For a caller who is an admin of only one project, it defaults to that project. The role `operator` cannot be limited to one project."}
    WebhookStatus:
      type: object
      description: "The delivery status of a webhook. The counters are reset when the leader changes."
      required: [name, target, delivered, failed, lost]
      properties:
        name: {type: string}
        target: {type: string, description: "The scheme and host of the webhook's URL."}
        delivered: {type: integer, description: "The number of events that the receiver has accepted since the current leader took over."}
        failed: {type: integer, description: "The number of failed delivery attempts."}
        lost: {type: integer, description: "The number of events that were dropped before delivery to make room for newer events."}
        last_delivered: {type: string, format: date-time, description: "When the receiver last accepted an event."}
        waiting_since: {type: string, format: date-time, description: "The time of the oldest undelivered event. Absent if no event is waiting."}
        error: {type: string, description: "Why delivery failed."}
        next_attempt: {type: string, format: date-time, description: "When delivery will be retried."}
    WebhookTest:
      type: object
      description: "The result of sending a test event to a webhook."
      required: [name, target, delivered, duration_ms]
      properties:
        name: {type: string}
        target: {type: string, description: "The scheme and host of the webhook's URL."}
        delivered: {type: boolean, description: "True if the receiver accepted the event."}
        error: {type: string, description: "Why delivery failed. Absent if it succeeded."}
        duration_ms: {type: integer}
    AuditHash:
      type: object
      properties:
        node: {type: string}
        sequence: {type: integer, description: "The number of a line in the node's audit log."}
        hash: {type: string, description: "The hash of that line. It also covers all earlier lines, because the hashes form a chain."}
        at: {type: string, format: date-time}
    Door:
      type: object
      description: "An issuer (identity provider) at which users can sign in."
      required: [name, url, client_id, scopes]
      properties:
        name: {type: string}
        url: {type: string, description: "The issuer's URL. It identifies the issuer, and is the base URL for requests to it."}
        client_id: {type: string, description: "The client ID that a command-line client uses at the issuer."}
        client_secret: {type: string, description: "The secret of that client. Present only for issuers that require a secret even from desktop applications."}
        scopes: {type: array, items: {type: string}}
        groups_claim: {type: string, description: "The claim that lists the user's groups. If the ID token lacks this claim, send the access token together with the ID token."}
        refusal: {type: string, description: "Why the node would currently reject a sign-in. Absent if it knows of no reason."}
    AccessToken:
      type: object
      properties:
        warning: {type: string, description: "Why the user's groups are unknown. Present only in the response to a sign-in."}
        id: {type: string}
        name: {type: string}
        principal: {type: string, description: "The principal by which grants refer to the token's bearer."}
        roles: {type: array, items: {type: string}, description: "The token's roles that apply in all projects."}
        projects: {type: object, additionalProperties: {type: string}, description: "Maps the name of a project to the token's role in that project."}
        project: {type: string, description: "The project for which the token was created. The admins of that project can change the token, and the token cannot get a role elsewhere. Absent if the token is not tied to a project."}
        expires_at: {type: string, format: date-time}
        rotating: {type: boolean, description: "True if the token is being rotated, so its previous secret is still valid too."}
        managed_by: {type: string}
        created_at: {type: string, format: date-time}
        created_by: {type: string}
        token: {type: string, description: "The secret token. It is returned only once, to the caller that requested it."}
    NewToken:
      type: object
      properties:
        name: {type: string, description: "A display name of at most 128 bytes."}
        role: {type: string, enum: [viewer, publisher, developer, releaser, operator, admin], description: "The role to grant to the token. If absent, the token gets no role."}
        ttl: {type: string, description: "How long the token is valid, such as `720h`. Defaults to 90 days."}
        first: {type: boolean, description: "If true, create the token only if no permissions have been set up yet."}
        project: {type: string, description: "The project in which the role applies. Defaults to all projects. For a caller who is an admin of only one project, it defaults to that project."}
    ServerOutcome:
      type: object
      properties:
        status: {type: string, enum: [leaving, removed, transferred, joined]}
        node: {type: string}
        leader: {type: string}
    Compaction:
      type: object
      properties:
        node: {type: string}
        snapshot: {type: boolean, description: "True if a snapshot was taken. No snapshot is taken if nothing has changed since the last one."}
        before_bytes: {type: integer, description: "The size of the state file before the compaction, in bytes."}
        after_bytes: {type: integer, description: "The size of the state file after the compaction, in bytes."}
    TransferLeader:
      type: object
      properties:
        to: {type: string, description: "The name or ID of the node that should become the leader. If empty or absent, the most up-to-date node is chosen."}
        from: {type: string, description: "The ID of the leader that the caller has seen. If another node leads by now, the request is refused with 412."}
    JoinAddrs:
      type: object
      properties:
        addrs:
          type: array
          description: "The gossip addresses of 1 to 64 nodes to join, each as `HOST` or `HOST:PORT`."
          items: {type: string}
    ControlPlaneHealth:
      type: object
      properties:
        healthy: {type: boolean}
        failure_tolerance: {type: integer, description: "The number of voters that can fail while the control plane still accepts writes."}
        voters: {type: integer}
        leader: {type: string}
        servers:
          type: array
          items:
            $ref: '#/components/schemas/ServerHealth'
        problems:
          type: array
          description: "Why the control plane as a whole is not healthy, for example why it takes no writes. Without a leader, `servers` is the view of the node that answers."
          items: {type: string}
        warnings:
          type: array
          description: "Issues that an operator should know about, but that cause no harm yet."
          items: {type: string}
    ServerHealth:
      type: object
      description: "The health of a control plane node, as seen by the leader."
      properties:
        id: {type: string}
        name: {type: string}
        cluster_addr: {type: string, description: "The node's address for Raft and for calls between nodes."}
        version: {type: string}
        role: {type: string, enum: [leader, follower]}
        voter: {type: boolean, description: "True if the node counts towards the majority."}
        alive: {type: boolean, description: "True if the node responded to the leader's last poll."}
        healthy: {type: boolean, description: "True if the node is alive, is in contact with the leader, and is not far behind it."}
        leaving: {type: boolean, description: "True if the node has asked to be removed."}
        stable_since: {type: string, format: date-time, description: "When `healthy` last changed."}
        last_contact_ms: {type: integer, description: "The time since the node last heard from the leader, in milliseconds, or -1 if unknown."}
        last_index: {type: integer, description: "The index of the last entry in the node's log."}
        lag: {type: integer, description: "The number of log entries by which the node is behind the leader."}
        silent_ms: {type: integer, description: "The time since the node last responded, or since this leader began to poll it, in milliseconds."}
        reason: {type: string}
    Member:
      type: object
      description: "A node of the control plane."
      properties:
        name: {type: string}
        id: {type: string}
        role: {type: string, enum: [leader, follower, candidate]}
        voter: {type: boolean}
        alive: {type: boolean}
        http_addr: {type: string}
        cluster_addr: {type: string, description: "The node's address for Raft and for calls between nodes."}
        version: {type: string}
        term: {type: integer}
        applied_index: {type: integer}
        commit_index: {type: integer}
        digest: {type: string, description: "A hash of the replicated state at `digest_index`. All nodes have the same digest at the same index."}
        digest_index: {type: integer}
        last_contact_ms: {type: integer, description: "The time since the node last heard from the leader, in milliseconds, or -1 if unknown."}
        security: {type: string, enum: [accept, send, require], description: "The node's mode of encryption towards other nodes. `accept`: it sends plain text and also accepts encrypted traffic. `send`: it sends encrypted traffic and also accepts plain text. `require`: it allows only encrypted traffic. Absent if the node uses only plain text."}
        gossip_keys:
          type: array
          description: "The fingerprints of the node's gossip keys. The first is the key that it uses to send."
          items: {type: string}
        error: {type: string}
    Health:
      type: object
      properties:
        status: {type: string, enum: [healthy, unhealthy]}
        service: {type: string}
        version: {type: string}
        timestamp: {type: string, format: date-time}
        node: {type: string}
        accepts_writes: {type: boolean, description: "False if a write to this node would fail, for example because most disks are full. That alone does not change the status code."}
        why_no_writes: {type: string, description: "The cause, if `accepts_writes` is false."}
        storage:
          type: object
          properties:
            status: {type: string, enum: [ok, error]}
            message: {type: string}
            details: {$ref: '#/components/schemas/EtcdDetails'}
    EtcdDetails:
      type: object
      description: "The state of the node and of etcd. Present only if the setting `storage.type` is `etcd`."
      required: [applied_index, digest, digest_index, last_contact_ms, etcd]
      properties:
        applied_index: {type: integer, description: "The index up to which the node's local copy of the state is current."}
        digest: {type: string, description: "A hash of the state at `digest_index`."}
        digest_index: {type: integer}
        last_contact_ms: {type: integer, description: "The time since etcd last responded, in milliseconds. Negative if it has never responded."}
        etcd:
          type: array
          nullable: true
          description: "The etcd servers behind the configured endpoints, as of the last check. Null before the first check."
          items: {$ref: '#/components/schemas/EtcdServer'}
        rejected:
          type: array
          description: "The etcd keys that a legacy package manager wrote, and whose values this node could not take over."
          items:
            type: object
            required: [key, reason]
            properties:
              key: {type: string, example: packages/hello}
              reason: {type: string}
    EtcdServer:
      type: object
      required: [endpoint, reachable]
      properties:
        endpoint: {type: string}
        reachable: {type: boolean}
        version: {type: string}
        leader: {type: boolean}
        db_size_bytes: {type: integer}
        db_in_use_bytes: {type: integer}
        db_quota_bytes: {type: integer}
        alarms: {type: array, items: {type: string}, description: "The alarms that the server reports, such as `NOSPACE`."}
        error: {type: string, description: "Why the server did not respond."}
    Ready:
      type: object
      properties:
        ready: {type: boolean}
        reason: {type: string}
        node: {type: string}
        role: {type: string}
        applied_index: {type: integer}
