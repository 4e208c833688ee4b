openapi: 3.0.3
info:
  title: oprc-pm
  description: >-
    The Package Manager of an Object-as-a-Service platform. Any node answers any request. Lists are bare JSON arrays in
    key order. HEAD works wherever GET does; OPTIONS answers 200 with CORS headers. A write that a foreign web page
    sends is refused with 403, unless the setting server.cors_allow_origin names its origin. Every error has the shape
    of the schema Error. Every answer carries X-Request-Id; reads and writes carry X-Oprc-Index, the log index they
    stand for, and one header Warning for each field or parameter without effect. Questions that need
    the CRMs of clusters are answered with what those say that answer in time; a header names the others.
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
  - name: deployments
  - name: catalogue
  - name: records
  - name: events
  - name: clusters
  - name: runtime states
  - name: changes
  - name: scripts
  - name: node
  - name: access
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
      responses:
        '200':
          description: OK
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
        - $ref: '#/components/parameters/applyDeployments'
        - $ref: '#/components/parameters/idempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Package'
          application/yaml:
            schema:
              $ref: '#/components/schemas/Package'
      responses:
        '200':
          description: With dry_run, what would follow
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/PackagePlan'
        '201':
          description: Created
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
          description: OK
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
          description: The document still has the given ETag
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
      summary: "Replace a package that exists"
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/forcePackage'
        - $ref: '#/components/parameters/dryRun'
        - $ref: '#/components/parameters/takeOver'
        - $ref: '#/components/parameters/strict'
        - $ref: '#/components/parameters/applyDeployments'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/idempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Package'
          application/yaml:
            schema:
              $ref: '#/components/schemas/Package'
      responses:
        '200':
          description: OK; with dry_run what would follow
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
        - $ref: '#/components/parameters/applyDeployments'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/ifAbsent'
        - $ref: '#/components/parameters/idempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Package'
          application/yaml:
            schema:
              $ref: '#/components/schemas/Package'
      responses:
        '200':
          description: OK; with dry_run what would follow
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
          description: Created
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
      operationId: deletePackage
      tags: [packages]
      summary: "Delete a package; refused while packages depend on it, or while it has deployments and cascade is not set"
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/cascade'
        - $ref: '#/components/parameters/dryRunDelete'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/idempotencyKey'
      responses:
        '200':
          description: With dry_run, what would follow
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/DeletionPlan'
        '204':
          description: Deleted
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
      summary: "Get a package with its classes and the trees of their deployments"
      description: The tree holds the 100 worst deployments, or fewer if they have over 5,000 units. Each has its 10 worst clusters, and at most 5 have their rollout.
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: OK
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ResourceNode'
        '404':
          $ref: '#/components/responses/E404'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments:
    get:
      operationId: listDeployments
      tags: [deployments]
      summary: "List deployments"
      parameters:
        - $ref: '#/components/parameters/packageName'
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
          description: OK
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
      summary: "Create or replace a deployment; it is carried out asynchronously"
      parameters:
        - $ref: '#/components/parameters/forceDeployment'
        - $ref: '#/components/parameters/dryRun'
        - $ref: '#/components/parameters/takeOver'
        - $ref: '#/components/parameters/strict'
        - $ref: '#/components/parameters/wait'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/ifAbsent'
        - $ref: '#/components/parameters/idempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Deployment'
          application/yaml:
            schema:
              $ref: '#/components/schemas/Deployment'
      responses:
        '200':
          description: OK; with dry_run what would follow
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                oneOf:
                  - $ref: '#/components/schemas/Outcome'
                  - $ref: '#/components/schemas/Plan'
        '202':
          description: Stored, but the state that was waited for is not reached yet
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
          description: OK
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
          description: The document still has the given ETag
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
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/forceDeployment'
        - $ref: '#/components/parameters/dryRun'
        - $ref: '#/components/parameters/takeOver'
        - $ref: '#/components/parameters/strict'
        - $ref: '#/components/parameters/wait'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/ifAbsent'
        - $ref: '#/components/parameters/idempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Deployment'
          application/yaml:
            schema:
              $ref: '#/components/schemas/Deployment'
      responses:
        '200':
          description: OK; with dry_run what would follow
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
          description: Created
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Outcome'
        '202':
          description: Stored, but the state that was waited for is not reached yet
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
      summary: "Delete a deployment and its units everywhere"
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/deleteCluster'
        - $ref: '#/components/parameters/deleteEnv'
        - $ref: '#/components/parameters/wait'
        - $ref: '#/components/parameters/dryRunDelete'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/idempotencyKey'
      responses:
        '200':
          description: OK
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                oneOf:
                  - $ref: '#/components/schemas/Deletion'
                  - $ref: '#/components/schemas/DeletionPlan'
        '202':
          description: Stored, but the state that was waited for is not reached yet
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
      summary: "Where the deployment belongs now, why, and which units would change"
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: OK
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
      summary: "List the kept revisions, the oldest first"
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: OK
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
      summary: "Get a revision"
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/revisionNumber'
        - $ref: '#/components/parameters/viewRevision'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: OK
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
      summary: "What differs between a revision and another one, as diff -u shows it; nothing: they ask for the same"
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/revisionNumber'
        - $ref: '#/components/parameters/diffTo'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: OK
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
      summary: "Return to an earlier revision; without one, to the newest that ran everywhere and differs; the one that runs is left as it is"
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/dryRun'
        - $ref: '#/components/parameters/strict'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/idempotencyKey'
      requestBody:
        required: false
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Rollback'
          application/yaml:
            schema:
              $ref: '#/components/schemas/Rollback'
      responses:
        '200':
          description: OK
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
      summary: "Hold the rollout where it is"
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/idempotencyKey'
      responses:
        '200':
          description: OK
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
      summary: "Go on with a rollout that is paused, or try again one that failed"
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/idempotencyKey'
      responses:
        '200':
          description: OK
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
  /api/v1/deployments/{key}/restart:
    post:
      operationId: restartDeployment
      tags: [deployments]
      summary: "Replace the pod of a data grid on a volume"
      parameters:
        - $ref: '#/components/parameters/key'
      responses:
        '200':
          description: Kubernetes has the order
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
  /api/v1/deployments/{key}/restart-functions:
    post:
      operationId: restartFunctions
      tags: [deployments]
      summary: "Replace the pods of the functions in all clusters, so that they read their Secrets again"
      description: >-
        Needs the role developer, and access to each cluster's Kubernetes. The data grids keep running, and no revision is made.
        A cluster that fails does not stop the others, so check the state in the answer. It is safe to repeat the request.
      parameters:
        - $ref: '#/components/parameters/key'
      responses:
        '200':
          description: Each cluster has accepted the restart or failed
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
      summary: "Tell how far each cluster is with the last restart of functions that it accepted"
      description: Needs the role developer. A cluster that did not accept a restart may be done with an earlier one.
      parameters:
        - $ref: '#/components/parameters/key'
      responses:
        '200':
          description: OK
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
      summary: "Run a method of a deployment, at most once"
      description: >-
        Needs the role developer, and access to the cluster's Kubernetes. The body is the payload, whatever its type, up to 1 MiB;
        a WebAssembly module gets null in place of an empty one. The method has 30 s and may answer with 4 MiB. A node runs up to 8 calls
        of a deployment at once. After unknown_outcome, the method may have run; after any other error of the API it has not.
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
          description: The payload of the method, unchanged. Its type is application/json if it is JSON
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
          description: 'The method failed. The body is its payload, unchanged: often {"error": TEXT}, or text'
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
      summary: "List the objects of a deployment, in the order of collection, partition and id"
      description: >-
        Like all operations on objects, it needs the role developer, and access to the Kubernetes of the deployment's clusters.
        A node works on it for up to 2 minutes.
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
          description: OK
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
      summary: "Read one object, as a line of an export"
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/objectId'
        - $ref: '#/components/parameters/objectCluster'
        - $ref: '#/components/parameters/objectCollection'
        - $ref: '#/components/parameters/callPartition'
        - $ref: '#/components/parameters/objectAsText'
      responses:
        '200':
          description: OK
          headers:
            X-Oprc-Cluster:
              description: the cluster that the object was read from, which can also run its methods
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
  /api/v1/deployments/{key}/export:
    post:
      operationId: exportObjects
      tags: [deployments]
      summary: "Export all objects of a deployment"
      description: "It changes nothing, and is no snapshot while writers run. A Warning header names the data grids that the choice of a cluster leaves out. A node runs up to 4 exports and imports of a deployment at once."
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/objectCluster'
      responses:
        '200':
          description: >-
            JSON Lines: {"oprc_pm_export":1,"deployment":KEY,"collections":[NAME]}, an Object in each further line, and {"count":N}.
            The export is whole only if it ends with that count. After a failure the last line is {"error":TEXT}, or the connection ends
          content:
            application/x-ndjson:
              schema: {type: string, format: binary}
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
      summary: "Write a batch of objects, and read each back"
      description: >-
        The body has an Object in each line, up to 1,000, without the first and last line of an export. Send about 1 MiB at a time, and a
        larger object alone. The objects may have 64 MiB together, where each entry and trigger counts 64 bytes beside its key and value.
        If a line is invalid, nothing is written. A repetition does no harm. Triggers may fire.
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/objectCluster'
        - $ref: '#/components/parameters/objectsOverwrite'
      requestBody:
        required: true
        content:
          application/x-ndjson:
            schema: {type: string, format: binary}
      responses:
        '200':
          description: Each object was tried; failed names those that are not stored as they were sent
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
      summary: "Read what the pods of a deployment wrote"
      description: "Needs the role developer. An answer has up to 20 pods, 512 KiB of each, and 8 KiB of a line."
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/logCluster'
        - $ref: '#/components/parameters/logDataGrid'
        - $ref: '#/components/parameters/logPrevious'
        - $ref: '#/components/parameters/logTail'
        - $ref: '#/components/parameters/logAfter'
      responses:
        '200':
          description: OK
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
  /api/v1/deployments/{key}/lose-objects:
    post:
      operationId: loseObjects
      tags: [deployments]
      summary: "Let the change that is planned now end data grids together with the objects they hold"
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/idempotencyKey'
      responses:
        '200':
          description: OK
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
      summary: "List the newest events about the deployment, the oldest of them first"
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
          description: OK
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
      summary: "Get a deployment with its clusters, units and their parts"
      description: The states are the recorded ones. The tree holds all clusters of the deployment.
      parameters:
        - $ref: '#/components/parameters/key'
        - name: replicas
          in: query
          description: Ask Kubernetes for the replicas of each function in the 10 worst clusters, for up to 2 seconds.
          schema: {type: boolean}
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: OK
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
          description: OK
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
  /api/v1/deployments/{key}/units/{id}:
    delete:
      operationId: endUnit
      tags: [deployments]
      summary: "End a unit that is held: an earlier package manager put another one in its place"
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/id'
      responses:
        '204':
          description: It is being ended
        default:
          $ref: '#/components/responses/Error'
  /api/v1/deployments/{key}/cluster-mappings:
    get:
      operationId: getClusterMappings
      tags: [deployments]
      summary: "By which id each CRM knows the deployment"
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: OK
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
      summary: "Same as cluster-mappings"
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: OK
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
      summary: "List the classes of all packages; each key is <package>.<class>"
      parameters:
        - $ref: '#/components/parameters/filter'
        - $ref: '#/components/parameters/ofPackage'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: OK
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
        - $ref: '#/components/parameters/ofPackage'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: OK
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
      summary: "List what the CRMs hold, all clusters in parallel"
      parameters:
        - $ref: '#/components/parameters/recordCluster'
        - $ref: '#/components/parameters/packageName'
        - $ref: '#/components/parameters/classKey'
        - $ref: '#/components/parameters/environment'
        - $ref: '#/components/parameters/recordStatus'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/offset'
      responses:
        '200':
          description: OK
          headers:
            X-Oprc-Failed-Clusters:
              description: Clusters whose CRM did not answer, as name=class,name=class; absent when all did
              schema: {type: string}
            X-Oprc-Failed-Count:
              description: How many did not answer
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
      summary: "Get the record of a unit, wherever it is, by its id; or by the key of its deployment, of which it is the newest"
      parameters:
        - $ref: '#/components/parameters/id'
        - $ref: '#/components/parameters/env'
        - $ref: '#/components/parameters/recordCluster'
      responses:
        '200':
          description: OK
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
      summary: "Same as deployment-records, except that an unknown cluster holds nothing"
      parameters:
        - $ref: '#/components/parameters/recordCluster'
        - $ref: '#/components/parameters/packageName'
        - $ref: '#/components/parameters/classKey'
        - $ref: '#/components/parameters/environment'
        - $ref: '#/components/parameters/recordStatus'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/offset'
      responses:
        '200':
          description: OK
          headers:
            X-Oprc-Failed-Clusters:
              description: Clusters whose CRM did not answer, as name=class,name=class; absent when all did
              schema: {type: string}
            X-Oprc-Failed-Count:
              description: How many did not answer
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
      summary: "Same as deployment-records/{id}"
      parameters:
        - $ref: '#/components/parameters/id'
        - $ref: '#/components/parameters/env'
        - $ref: '#/components/parameters/recordCluster'
      responses:
        '200':
          description: OK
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
      summary: "How a deployment is, by its key, as recorded; or a unit, by its id, its CRMs id, or its deployment's key and its cluster, as its CRM says"
      parameters:
        - $ref: '#/components/parameters/id'
        - $ref: '#/components/parameters/env'
        - $ref: '#/components/parameters/recordCluster'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: OK
          content:
            application/json:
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
      summary: "What is deployed where, as a graph"
      parameters:
        - $ref: '#/components/parameters/source'
        - $ref: '#/components/parameters/recordCluster'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: OK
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
      summary: "List the newest events, the oldest of them first"
      parameters:
        - $ref: '#/components/parameters/eventsOfKind'
        - $ref: '#/components/parameters/eventName'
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
          description: OK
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
      summary: "List the clusters with their health, from memory"
      parameters:
        - $ref: '#/components/parameters/refresh'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: OK
          headers:
            X-Oprc-Last-Contact-Ms:
              description: How long ago this node heard from the leader, 0 on the leader itself, -1 never
              schema: {type: integer}
            X-Oprc-Failed-Clusters:
              description: Clusters whose CRM did not answer, as name=class,name=class; absent when all did
              schema: {type: string}
            X-Oprc-Failed-Count:
              description: How many did not answer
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
        - $ref: '#/components/parameters/idempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Cluster'
          application/yaml:
            schema:
              $ref: '#/components/schemas/Cluster'
      responses:
        '201':
          description: Created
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
      summary: "Get a cluster with its health"
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/refresh'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: OK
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
      summary: "Add or replace a cluster; of one that the configuration manages, only cordoned and draining can change"
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/strict'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/ifAbsent'
        - $ref: '#/components/parameters/idempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Cluster'
          application/yaml:
            schema:
              $ref: '#/components/schemas/Cluster'
      responses:
        '200':
          description: OK
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Outcome'
        '201':
          description: Created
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
      summary: "Remove a cluster; without force refused while units are recorded there or deployments name it"
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/forceCluster'
        - $ref: '#/components/parameters/dryRunDelete'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/idempotencyKey'
      responses:
        '200':
          description: Deleted, but the configuration of this node still names the cluster, so that it will come back; with dry_run, what would follow
          content:
            application/json:
              schema:
                oneOf:
                  - $ref: '#/components/schemas/Outcome'
                  - $ref: '#/components/schemas/DeletionPlan'
        '204':
          description: Deleted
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
      summary: "Place nothing new in the cluster"
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/idempotencyKey'
      responses:
        '200':
          description: OK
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
      summary: "End a cordon or a drain"
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/idempotencyKey'
      responses:
        '200':
          description: OK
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
      summary: "Move what is in the cluster to others"
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/dryRun'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/idempotencyKey'
      responses:
        '200':
          description: OK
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
  /api/v1/clusters/{name}/units:
    get:
      operationId: listClusterUnits
      tags: [clusters]
      summary: "List the units of all deployments in the cluster"
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: OK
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
      summary: "List the newest events about the cluster, the oldest of them first"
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
          description: OK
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
      summary: "Health of one cluster"
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/refresh'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: OK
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
      summary: "Same as clusters"
      parameters:
        - $ref: '#/components/parameters/refresh'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: OK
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
      summary: "Health of all clusters"
      parameters:
        - $ref: '#/components/parameters/refresh'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: OK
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
      summary: "Health of one cluster"
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/refresh'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: OK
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
          description: OK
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
          description: OK
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/RuntimeState'
        '304':
          description: The document still has the given ETag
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
      summary: "Store a runtime state"
      parameters:
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/strict'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/idempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/RuntimeState'
          application/yaml:
            schema:
              $ref: '#/components/schemas/RuntimeState'
      responses:
        '200':
          description: OK
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Outcome'
        '201':
          description: Created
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
      summary: "Store all that a text describes, as oprc-pm apply does: clusters, then packages and deployments at once or not at all (in parts where they are longer than 768 KiB), then runtime states"
      description: "Clusters take the role operator. The ETag of a dry run, as If-Match, refuses the text when somebody has changed what it describes since."
      parameters:
        - $ref: '#/components/parameters/dryRunApply'
        - $ref: '#/components/parameters/forcePackage'
        - $ref: '#/components/parameters/takeOver'
        - $ref: '#/components/parameters/strict'
        - $ref: '#/components/parameters/ifMatch'
        - $ref: '#/components/parameters/idempotencyKey'
      requestBody:
        required: true
        content:
          application/yaml:
            schema: {type: string, description: any number of documents}
          application/json:
            schema: {description: 'a document, a list of them, or several in a row'}
      responses:
        '200':
          description: OK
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
      summary: "Try a text, and then the loss of a cluster, on a simulated copy of the platform, as oprc-pm rehearse does; nothing is stored"
      description: "One at a time for each node. What fails after it has begun is answered with status 200 and the member error."
      parameters:
        - $ref: '#/components/parameters/lose'
        - $ref: '#/components/parameters/forcePackage'
        - $ref: '#/components/parameters/takeOver'
        - $ref: '#/components/parameters/strict'
      requestBody:
        required: false
        content:
          application/yaml:
            schema: {type: string, description: any number of documents}
          application/json:
            schema: {description: 'a document, a list of them, or several in a row'}
      responses:
        '200':
          description: OK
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
      summary: "Stream changes as server-sent events, in index order, from an index on"
      parameters:
        - $ref: '#/components/parameters/since'
        - $ref: '#/components/parameters/lastEventID'
        - $ref: '#/components/parameters/kind'
        - $ref: '#/components/parameters/viewList'
        - $ref: '#/components/parameters/unitsOf'
      responses:
        '200':
          description: OK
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
      summary: "What concerns the platform as a whole: whether failover is held, and how old the newest backup is"
      parameters:
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: OK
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
      summary: "Get the figures of the last hour, added up over all nodes"
      description: Each node keeps its figures in memory, and loses them when it restarts. Over a shared etcd, only the node that answers is counted.
      responses:
        '200':
          description: OK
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
      summary: "Who the caller is taken for, and which changes are not for him"
      responses:
        '200':
          description: OK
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
      summary: "List the servers of the cluster"
      responses:
        '200':
          description: OK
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
      summary: "How the leader sees the servers: who is healthy, and how many may fail"
      responses:
        '200':
          description: OK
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
      summary: "Take this node out of the cluster; it answers, stops, and stays away until joinControlPlane asks it back"
      parameters:
        - $ref: '#/components/parameters/forceMember'
        - $ref: '#/components/parameters/untilStart'
      responses:
        '200':
          description: OK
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
      summary: "A backup of the whole state, as a stream; the file ends in a checksum"
      parameters:
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: OK
          headers:
            X-Oprc-Index:
              description: Index of the state
              schema: {type: integer}
            X-Oprc-Digest:
              description: Digest of all pairs in the backup
              schema: {type: string}
            X-Oprc-Content-Digest:
              description: The same without what is the cluster's own, equal after a restore
              schema: {type: string}
          content:
            application/vnd.oprc.backup:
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
      summary: "Replace the whole state by that of a backup, at once or not at all"
      parameters:
        - $ref: '#/components/parameters/forceRestore'
      requestBody:
        required: true
        content:
          application/vnd.oprc.backup:
            schema: {type: string, format: binary}
      responses:
        '200':
          description: OK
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
      summary: "The scheduled backups, the newest first"
      responses:
        '200':
          description: OK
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
      summary: "Make a backup now, where the scheduled ones go"
      responses:
        '200':
          description: OK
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
      summary: "Take a server out of the cluster, by name or id; one that runs stops"
      parameters:
        - $ref: '#/components/parameters/serverName'
        - $ref: '#/components/parameters/forceMember'
      responses:
        '200':
          description: OK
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
      summary: "Make another server the leader"
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/TransferLeader'
      responses:
        '200':
          description: OK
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
      summary: "Make the files of this node smaller: a snapshot, then the state file without its free pages"
      responses:
        '200':
          description: OK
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
  /api/v1/cluster/log-level:
    post:
      operationId: setLogLevel
      tags: [node]
      summary: "Change for a while how much a node logs"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [level]
              properties:
                level: {type: string, enum: [debug, info, warn, error, default], description: "default: what the settings say, at once"}
                for: {type: string, description: "after so long the level of the settings is back; at most 24h", default: 10m}
                node: {type: string, description: "name or id of the node; empty: the one that answers"}
      responses:
        '200':
          description: OK
          content:
            application/json:
              schema:
                type: object
                required: [node, level]
                properties:
                  node: {type: string}
                  level: {type: string}
                  until: {type: string, format: date-time, description: "when the level of the settings is back; absent: it holds"}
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
      summary: "A profile of a node, in the format of pprof; one at a time"
      parameters:
        - $ref: '#/components/parameters/profileKind'
        - $ref: '#/components/parameters/lookedSeconds'
        - $ref: '#/components/parameters/lookedNode'
      responses:
        '200':
          description: OK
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
      summary: "What a node tells of its inside, as a tar: masked settings, status, metrics, profiles, log lines, facts of the machine"
      parameters:
        - $ref: '#/components/parameters/lookedSeconds'
        - $ref: '#/components/parameters/lookedNode'
      responses:
        '200':
          description: OK
          content:
            application/x-tar:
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
      summary: "Make this node meet others at their gossip addresses"
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/JoinAddrs'
      responses:
        '200':
          description: OK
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
      summary: "Whether this node can serve"
      responses:
        '200':
          description: OK
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Health'
        '503':
          description: Not ready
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
      summary: "Whether the process answers"
      responses:
        '200':
          description: OK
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
      summary: "Whether this node should get requests"
      responses:
        '200':
          description: OK
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Ready'
        '503':
          description: Not ready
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
      summary: "Metrics of the process as Prometheus text"
      responses:
        '200':
          description: OK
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
      summary: "This document"
      responses:
        '200':
          description: OK
          content:
            application/yaml:
              schema: {description: an OpenAPI document}
        default:
          $ref: '#/components/responses/Error'
  /api/v1/artifacts:
    get:
      operationId: listArtifacts
      tags: [scripts]
      summary: "List the modules that were built of scripts, and the others on this node"
      parameters:
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: OK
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
      summary: "Get a module by its SHA-256; nobody needs a token for that"
      description: A node that lacks the module asks the others. The answer is 503, not 404, if one of them was silent.
      parameters:
        - $ref: '#/components/parameters/module'
        - $ref: '#/components/parameters/here'
      responses:
        '200':
          description: OK
          content:
            application/wasm:
              schema: {type: string, format: binary}
        default:
          $ref: '#/components/responses/Error'
    put:
      operationId: putArtifact
      tags: [scripts]
      summary: "Store a module that was built elsewhere"
      description: Answers once a majority of the nodes has the module, which may have 64 MiB. The answer is 507 if there is no room for it.
      parameters:
        - $ref: '#/components/parameters/module'
      requestBody:
        required: true
        content:
          application/wasm:
            schema: {type: string, format: binary}
      responses:
        '200':
          description: OK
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
      summary: "Get the URL of a module, and whether it must still be uploaded"
      description: The answer is 412 while a node of release 0.7 runs, or if there are several nodes and `scripts.artifact_base_url` is not set.
      parameters:
        - $ref: '#/components/parameters/module'
      responses:
        '200':
          description: OK
          content:
            application/json:
              schema:
                type: object
                required: [id, url, stored]
                properties:
                  id: {type: string}
                  url: {type: string, description: the wasm_module_url for documents}
                  stored: {type: boolean, description: a majority of the nodes has the module}
        default:
          $ref: '#/components/responses/Error'
  /api/v1/scripts/compile:
    post:
      operationId: compileScript
      tags: [scripts]
      summary: "Say whether a source can be built"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/ScriptRequest'
      responses:
        '200':
          description: OK
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ScriptAnswer'
        '400':
          description: The source cannot be built, or the request is not valid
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
      summary: "Build a source, and keep both"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/ScriptRequest'
      responses:
        '200':
          description: OK
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ScriptAnswer'
        '400':
          description: The source cannot be built, or the request is not valid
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
      summary: "Build a source, put it into its class and deploy that"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/ScriptRequest'
      responses:
        '200':
          description: OK
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ScriptAnswer'
        '202':
          description: The script is stored, but the change waits. success is false, and errors has the reason and the ways on
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ScriptAnswer'
        '400':
          description: The source cannot be built, or the request is not valid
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
      summary: "Have the compiler run a method of a source"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/ScriptRequest'
      responses:
        '200':
          description: OK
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
      summary: "Get the source of a class, or of the function that runs it"
      parameters:
        - $ref: '#/components/parameters/name'
        - $ref: '#/components/parameters/classOrFunction'
      responses:
        '200':
          description: OK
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
      summary: "Read objects: the request is passed on to the platform's gateway (setting gateway.url)"
      parameters:
        - $ref: '#/components/parameters/gatewayPath'
      responses:
        '200':
          description: What the gateway answers, with its status
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
        default:
          $ref: '#/components/responses/Error'
    post:
      operationId: postToGateway
      tags: [deployments]
      summary: "Call a function: the request is passed on to the platform's gateway (setting gateway.url)"
      parameters:
        - $ref: '#/components/parameters/gatewayPath'
      requestBody:
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
      responses:
        '200':
          description: What the gateway answers, with its status
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
        default:
          $ref: '#/components/responses/Error'
    put:
      operationId: putToGateway
      tags: [deployments]
      summary: "Write an object: the request is passed on to the platform's gateway (setting gateway.url)"
      parameters:
        - $ref: '#/components/parameters/gatewayPath'
      requestBody:
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
      responses:
        '200':
          description: What the gateway answers, with its status
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
        default:
          $ref: '#/components/responses/Error'
    delete:
      operationId: deleteAtGateway
      tags: [deployments]
      summary: "Delete an object: the request is passed on to the platform's gateway (setting gateway.url)"
      parameters:
        - $ref: '#/components/parameters/gatewayPath'
      responses:
        '200':
          description: What the gateway answers, with its status
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
        default:
          $ref: '#/components/responses/Error'
  /console/:
    get:
      operationId: console
      tags: [node]
      summary: "The console, also where other pages have its place (setting server.static_dir)"
      parameters:
        - $ref: '#/components/parameters/ifNoneMatch'
      responses:
        '200':
          description: OK
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            text/html:
              schema:
                type: string
        '304':
          description: The page still has the given ETag
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
        default:
          $ref: '#/components/responses/Error'
  /:
    get:
      operationId: ui
      tags: [node]
      summary: "The web page"
      parameters:
        - $ref: '#/components/parameters/ifNoneMatch'
      responses:
        '200':
          description: OK
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
          content:
            text/html:
              schema:
                type: string
        '304':
          description: The page still has the given ETag
          headers:
            ETag:
              $ref: '#/components/headers/ETag'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/projects:
    get:
      operationId: listProjects
      tags: [access]
      summary: "The projects in which the caller may read, with their limits and what they hold"
      description: "The default one is among them once another was made."
      parameters:
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: OK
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
      summary: "Make a project, in which somebody can be given a role"
      description: "What is made with the header `X-Oprc-Project: NAME` is in it, and everything that a caller makes who may do so in this project only."
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/NewProject'
      responses:
        '200':
          description: OK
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
      summary: "Bound what a project may hold, and make it if it is not there"
      description: "Bounds that are left out are taken away. What would make the project grow beyond one is answered with 403, which names it; what is there stays."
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
          description: OK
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
      summary: "Delete a project in which there are no packages, deployments and grants"
      parameters:
        - $ref: '#/components/parameters/projectName'
      responses:
        '200':
          description: OK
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
      summary: "Put packages into a project, with their deployments"
      description: "All that hangs on them goes along, and what runs stays as it is, except that functions with secrets are rolled out with the Secrets of that project. Refused with 409 while one of them would depend on a package of another project than `shared`, or one of another project on it."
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
          description: OK
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ProjectMove'
        '503':
          $ref: '#/components/responses/E503'
        default:
          $ref: '#/components/responses/Error'
  /api/v1/access/grants:
    get:
      operationId: listGrants
      tags: [access]
      summary: "Who has which role"
      parameters:
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: OK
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
      summary: "Give somebody a role; nobody can give more than he has"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/NewGrant'
      responses:
        '200':
          description: OK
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
      summary: "Take a role from somebody"
      parameters:
        - $ref: '#/components/parameters/accessId'
      responses:
        '200':
          description: OK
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
      summary: "How the webhooks do that events are posted to, as the node that leads knows"
      responses:
        '200':
          description: OK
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
      summary: "Send an event that says nothing to a webhook, and tell what came of it"
      parameters:
        - $ref: '#/components/parameters/name'
      responses:
        '200':
          description: OK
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
      summary: "What the cluster knows of the nodes' audit records"
      description: "With these hashes `oprc-pm audit check` finds a record that was written anew as a whole, or that lacks its end."
      parameters:
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: OK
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
      summary: "Where people sign in"
      responses:
        '200':
          description: OK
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
      summary: "Sign in: get a token for what an issuer says of somebody"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [id_token]
              properties:
                id_token: {type: string, description: "what the issuer gave for signing in there, to one of the clients that it has for this control plane"}
                access_token: {type: string, description: "of the same sign-in; the node asks UserInfo with it if the ID token has no groups"}
      responses:
        '200':
          description: OK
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
      summary: "Sign out: end the token that is shown, if it was got by signing in"
      responses:
        '200':
          description: OK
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
      summary: "Send a browser to an issuer, to sign in to the console"
      parameters:
        - $ref: '#/components/parameters/issuer'
        - $ref: '#/components/parameters/loginPage'
      responses:
        '303':
          description: To the issuer
        default:
          $ref: '#/components/responses/Error'
  /api/v1/login/{name}/callback:
    get:
      operationId: finishLogin
      tags: [access]
      summary: "Where the issuer sends the browser back to"
      parameters:
        - $ref: '#/components/parameters/issuer'
        - $ref: '#/components/parameters/loginCode'
        - $ref: '#/components/parameters/loginState'
        - $ref: '#/components/parameters/loginError'
        - $ref: '#/components/parameters/loginErrorDescription'
      responses:
        '303':
          description: To the console, with the cookie __Host-oprc
        default:
          $ref: '#/components/responses/Error'
  /api/v1/access/tokens:
    get:
      operationId: listTokens
      tags: [access]
      summary: "What tokens there are; never what they say"
      parameters:
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/minIndex'
      responses:
        '200':
          description: OK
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
      summary: "Make a token; the answer tells it, once"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/NewToken'
      responses:
        '200':
          description: OK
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
      summary: "End a token, with all its roles"
      parameters:
        - $ref: '#/components/parameters/accessId'
      responses:
        '200':
          description: OK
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
      summary: "Give a token another secret; the one before is good for 24 hours more"
      parameters:
        - $ref: '#/components/parameters/accessId'
      responses:
        '200':
          description: OK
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
    CallStatus:
      description: How the method ended
      schema: {type: string, enum: [OKAY, INVALID_REQUEST, APP_ERROR, SYSTEM_ERROR]}
    ETag:
      description: Version of the document, for If-Match and If-None-Match
      schema: {type: string}
    Link:
      description: 'Where the list goes on, as </api/v1/packages?cursor=…>; rel="next"; absent: it ends here'
      schema: {type: string}
  securitySchemes:
    token:
      type: http
      scheme: bearer
      description: A token (oprc-pm token create). It is wanted where the setting auth.mode is enforce.
  parameters:
    callMethod: {name: method, in: path, required: true, schema: {type: string}, description: the name of a function binding}
    callObject: {name: object, in: query, schema: {type: string, pattern: '^[A-Za-z0-9._:-]{1,160}$'}, description: 'its id, in any case; it need not exist yet. A stateless method takes none'}
    callCluster: {name: cluster, in: query, schema: {type: string}, description: needed if the deployment runs in several}
    callPartition: {name: partition, in: query, schema: {type: integer, minimum: 0, default: 0}, description: "the number in the gateway's path"}
    objectCluster: {name: cluster, in: query, schema: {type: string}, description: 'use only this cluster for the partitions that it holds. Needed if several hold a partition and do not copy to each other'}
    objectId: {name: id, in: query, required: true, schema: {type: string, pattern: '^[A-Za-z0-9._:-]{1,160}$'}, description: in any case}
    objectCollection: {name: collection, in: query, schema: {type: string}, description: by default the first}
    objectAsText: {name: as_text, in: query, schema: {type: boolean}, description: 'JSON values come in text too, for parsers that would round numbers'}
    objectsPrefix: {name: prefix, in: query, schema: {type: string}, description: 'the start of the ids, in any case'}
    objectsCollection: {name: collection, in: query, schema: {type: string}, description: this collection only}
    objectsPartition: {name: partition, in: query, schema: {type: integer, minimum: 0}, description: this partition only}
    objectsLimit: {name: limit, in: query, schema: {type: integer, minimum: 0, maximum: 1000, default: 100}, description: 'objects in a page. 0 gives only the collections, and is quick however large they are'}
    objectsCursor: {name: cursor, in: query, schema: {type: string}, description: next_cursor of the previous page}
    objectsOverwrite: {name: overwrite, in: query, schema: {type: boolean}, description: 'replace objects that exist with other contents. An empty value is refused'}
    logCluster: {name: cluster, in: query, schema: {type: string}, description: this cluster only}
    logDataGrid: {name: data_grid, in: query, schema: {type: boolean}, description: 'the data grids, not the functions'}
    logPrevious: {name: previous, in: query, schema: {type: boolean}, description: the containers that ran before the last crash}
    logTail: {name: tail, in: query, schema: {type: integer, minimum: 1, maximum: 2000, default: 200}, description: lines of each pod}
    logAfter: {name: after, in: query, schema: {type: string}, description: 'next of an earlier answer, for the lines since'}
    profileKind:
      name: kind
      in: path
      required: true
      schema: {type: string, enum: [allocs, block, cpu, goroutine, heap, mutex, threadcreate]}
    lookedSeconds:
      in: query
      name: seconds
      description: "How long is looked at what takes a time"
      schema: {type: integer, minimum: 0, maximum: 60, default: 5}
    lookedNode:
      in: query
      name: node
      description: "Name or id of the node; without it the one that answers. An empty value is refused."
      schema: {type: string}
    accessId:
      in: path
      name: id
      required: true
      schema: {type: string}
    name:
      in: path
      name: name
      description: "Name of the package or cluster"
      required: true
      schema:
        type: string
    key:
      in: path
      name: key
      description: "Key of the document"
      required: true
      schema:
        type: string
    namePattern:
      in: query
      name: name_pattern
      description: "Substring of the name"
      schema:
        type: string
    disabled:
      in: query
      name: disabled
      description: "Only packages with this flag"
      schema:
        type: boolean
    tags:
      in: query
      name: tags
      description: "Packages with any of these tags; repeated or separated by commas"
      schema:
        type: string
    packageName:
      in: query
      name: package_name
      description: "Only deployments of this package"
      schema:
        type: string
    classKey:
      in: query
      name: class_key
      description: "Only deployments of this class"
      schema:
        type: string
    targetEnv:
      in: query
      name: target_env
      description: "Only deployments that target this cluster"
      schema:
        type: string
    targetCluster:
      in: query
      name: target_cluster
      description: "Same as target_env"
      schema:
        type: string
    condition:
      in: query
      name: condition
      description: "PENDING, DEPLOYING, RUNNING, DOWN or DELETED, or its number from 1 to 5"
      schema:
        type: string
    status:
      in: query
      name: status
      description: "Same as condition"
      schema:
        type: string
    unitsIn:
      in: query
      name: cluster
      description: "Deployments that have units in this cluster"
      schema:
        type: string
    module:
      in: path
      name: id
      description: "The module's SHA-256, in hexadecimal"
      required: true
      schema:
        type: string
    here:
      in: query
      name: here
      description: "true: only if the node has it that is asked; else it asks the others"
      schema:
        type: boolean
    classOrFunction:
      in: path
      name: function
      description: "Key of a class, or of a function"
      required: true
      schema:
        type: string
    gatewayPath:
      in: path
      name: path
      required: true
      description: "What follows at the gateway; it may hold slashes"
      schema:
        type: string
    viewList:
      in: query
      name: view
      description: "summary: deployments come as one line each, with a state and the reason for it; pages of them may be 20 times longer. full is the default"
      schema:
        type: string
        enum: [full, summary]
    viewPackages:
      in: query
      name: view
      description: "summary: packages come as one line each, with how many deployments they have. full is the default"
      schema:
        type: string
        enum: [full, summary]
    viewPackage:
      in: query
      name: view
      description: "yaml: what the user wrote, as it can be applied. full is the default"
      schema:
        type: string
        enum: [full, yaml]
    dependsOn:
      in: query
      name: depends_on
      description: "Only packages that depend on this one"
      schema:
        type: string
    diffTo:
      in: query
      name: to
      description: "The other revision; the newest is the default"
      schema:
        type: integer
    viewRevision:
      in: query
      name: view
      description: "yaml: the deployment as it was then, as it can be applied. full is the default"
      schema:
        type: string
        enum: [full, yaml]
    viewOne:
      in: query
      name: view
      description: "summary: only the state and the reason for it; yaml: what the user wrote, as it can be applied; methods: how to call it. full is the default"
      schema:
        type: string
        enum: [full, summary, yaml, methods]
    unitsOf:
      in: query
      name: deployment
      description: "Units and revisions come of this deployment only"
      schema:
        type: string
    limit:
      in: query
      name: limit
      description: "Most items to return (capped); absent is all"
      schema:
        type: integer
    offset:
      in: query
      name: offset
      description: "Items to leave out first"
      schema:
        type: integer
    cursor:
      in: query
      name: cursor
      description: "Where to go on, from the Link header of the page before"
      schema:
        type: string
    filter:
      in: query
      name: filter
      description: "Substring of the key"
      schema:
        type: string
    ofPackage:
      in: query
      name: package
      description: "Only this package"
      schema:
        type: string
    consistency:
      in: query
      name: consistency
      description: "linearizable (default) or stale; lease means linearizable"
      schema:
        type: string
    minIndex:
      in: query
      name: min_index
      description: "Wait until this log index is applied"
      schema:
        type: integer
    strict:
      in: query
      name: strict
      description: "Refuse unknown fields instead of warning"
      schema:
        type: boolean
    applyDeployments:
      in: query
      name: apply_deployments
      description: "Also store the embedded deployments; otherwise they are dropped, and a header Warning says so. The default is a setting of the node (packages.apply_deployments)"
      schema:
        type: boolean
    cascade:
      in: query
      name: cascade
      description: "Also delete the deployments of the package; the default is a setting of the node (packages.delete_cascade)"
      schema:
        type: boolean
    wait:
      in: query
      name: wait
      description: "How long to wait for the outcome, such as 30s"
      schema:
        type: string
    since:
      in: query
      name: since
      description: "Index after which to begin; absent is from now on"
      schema:
        type: integer
    kind:
      in: query
      name: kind
      description: "package, deployment, unit, runtime_state, cluster, cluster_health, event, revision; repeated or separated by commas; absent is all"
      schema:
        type: string
    id:
      in: path
      name: id
      description: "Id of a unit, or the one that its CRM gave it"
      required: true
      schema:
        type: string
    revisionNumber:
      in: path
      name: revision
      description: "Number of a revision"
      required: true
      schema:
        type: integer
    dryRun:
      in: query
      name: dry_run
      description: "Change nothing; answer what would change (a schema Plan or PackagePlan)"
      schema:
        type: boolean
    lose:
      in: query
      name: lose
      description: "A cluster that stops answering once the text is applied"
      schema:
        type: string
    projectName:
      in: path
      name: name
      required: true
      schema:
        type: string
    dryRunMove:
      in: query
      name: dry_run
      description: "Change nothing; answer what would move"
      schema:
        type: boolean
    dryRunApply:
      in: query
      name: dry_run
      description: "Store nothing; answer what would be"
      schema:
        type: boolean
    dryRunDelete:
      in: query
      name: dry_run
      description: |
        Change nothing; answer what would follow, or refuse it as the deletion would be. Nodes of 5e6f7c1 do not know this, nor dry runs of drains and
        rollbacks, and do what is asked: who may reach one sends the header If-Match: "9223372036854775807", a version that no document has.
      schema:
        type: boolean
    takeOver:
      in: query
      name: take_over
      description: "Store deployments although they belong to another package"
      schema:
        type: boolean
    forcePackage:
      in: query
      name: force
      description: "Store the package although classes vanish that are deployed, or no cluster can run what it says"
      schema:
        type: boolean
    forceDeployment:
      in: query
      name: force
      description: "Store the deployment although no cluster can run what it says"
      schema:
        type: boolean
    forceRestore:
      in: query
      name: force
      description: "Restore although the cluster holds documents, which are lost"
      schema:
        type: boolean
    untilStart:
      in: query
      name: until_start
      description: "It belongs to the cluster again when it is started again; not with force"
      schema:
        type: boolean
    forceMember:
      in: query
      name: force
      description: "Do it although the vote is needed, or, for leave, although it is the last one; this can end the cluster's ability to write"
      schema:
        type: boolean
    serverName:
      in: path
      name: name
      required: true
      description: "Name or id of a server"
      schema:
        type: string
    forceCluster:
      in: query
      name: force
      description: "Remove the cluster although units are recorded there; they are forgotten, not stopped"
      schema:
        type: boolean
    deleteCluster:
      in: query
      name: cluster
      description: "Delete from this cluster only: take it off target_envs. An empty value is refused."
      schema:
        type: string
    deleteEnv:
      in: query
      name: env
      description: "Same as cluster"
      schema:
        type: string
    refresh:
      in: query
      name: refresh
      description: "Ask the CRMs now instead of answering from memory"
      schema:
        type: boolean
    recordCluster:
      in: query
      name: cluster
      description: "Ask this cluster only"
      schema:
        type: string
    env:
      in: query
      name: env
      description: "Same as cluster; wins over it"
      schema:
        type: string
    environment:
      in: query
      name: environment
      description: "Only records of this environment: as the CRM calls it, or the name of the cluster"
      schema:
        type: string
    recordStatus:
      in: query
      name: status
      description: "Only records in this condition or phase"
      schema:
        type: string
    source:
      in: query
      name: source
      description: "deployments (default), or zenoh: the data plane of a cluster as its CRM sees it"
      schema:
        type: string
    eventsOfKind:
      in: query
      name: kind
      description: "Only events about a deployment, cluster, package or node (of the control plane)"
      schema:
        type: string
    eventName:
      in: query
      name: name
      description: "Only events about the one of this name"
      schema:
        type: string
    eventsOfType:
      in: query
      name: type
      description: "Normal, Warning or Alarm; several, repeated or with commas between them, mean any of them"
      schema:
        type: string
    eventReason:
      in: query
      name: reason
      description: "Only events with this reason"
      schema:
        type: string
    issuer:
      in: path
      name: name
      required: true
      description: "Name of the issuer"
      schema:
        type: string
    loginPage:
      in: query
      name: page
      description: "The page of the console to go to then, as #/deployments"
      schema:
        type: string
    loginCode:
      in: query
      name: code
      description: "What the issuer gives in exchange for a login"
      schema:
        type: string
    loginState:
      in: query
      name: state
      description: "What it was sent with the browser"
      schema:
        type: string
    loginError:
      in: query
      name: error
      description: "Why there is no login"
      schema:
        type: string
    loginErrorDescription:
      in: query
      name: error_description
      description: "The same in words"
      schema:
        type: string
    eventText:
      in: query
      name: text
      description: "Only events in which people read this: in the name, reason, message, cluster, or who led to it, in small letters or capitals"
      schema:
        type: string
    eventBy:
      in: query
      name: by
      description: "Only events that somebody led to whose name, or principal, has this in it"
      schema:
        type: string
    eventBefore:
      in: query
      name: before
      description: "Only events before this sequence: with that of the oldest one that is known, the list goes on"
      schema:
        type: integer
    eventSince:
      in: query
      name: since
      description: "Only events after this sequence, at or after this time (RFC 3339), or no older than this (1h)"
      schema:
        type: string
    eventLimit:
      in: query
      name: limit
      description: "Keep the newest so many (default 500)"
      schema:
        type: integer
    lastEventID:
      in: header
      name: Last-Event-ID
      description: "Where a broken stream goes on; wins over since"
      schema:
        type: integer
    ifMatch:
      in: header
      name: If-Match
      description: "Resource versions of which one must be present, as ETag tells them, also weak; or *"
      schema:
        type: string
    ifNoneMatch:
      in: header
      name: If-None-Match
      description: "ETags for which the answer is 304"
      schema:
        type: string
    ifAbsent:
      in: header
      name: If-None-Match
      description: "There must be none of this name yet"
      schema:
        type: string
        enum: ["*"]
    idempotencyKey:
      in: header
      name: Idempotency-Key
      description: "1 to 128 visible ASCII characters; a write is applied once per key"
      schema:
        type: string
  responses:
    E400:
      description: The input breaks a rule; problems names the fields
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    E403:
      description: A web page of another origin sent the write, see server.cors_allow_origin
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    E404:
      description: The resource does not exist
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    E409:
      description: The change collides with the present state
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    E410:
      description: The index is too old, or ahead of the cluster; oldest is the first that can be served
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    E412:
      description: If-Match names another resource version
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    E413:
      description: The body is too large
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    E415:
      description: Content type or encoding is not supported
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    E502:
      description: The CRM of the cluster that the error names answered, and not with what was asked for
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    E503:
      description: Nothing was changed; try again after Retry-After
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    E504:
      description: The write may or may not have happened; repeat it with the same Idempotency-Key
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    E507:
      description: Nothing was changed; the disk of the leader, or of a majority of the nodes, has no space for writes
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    Error:
      description: Any error
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
  schemas:
    Error:
      type: object
      required: [error, code, request_id]
      properties:
        error: {type: string}
        code: {type: string}
        problems:
          type: array
          items:
            type: object
            properties:
              path: {type: string}
              message: {type: string}
              line: {type: integer, description: 'of the text that was sent, from 1, where it is known'}
              mistake: {type: boolean, description: 'refused by strict=true only'}
        errors: {type: array, items: {type: string}, description: 'only of scripts: error again, for the platform''s pages'}
        oldest: {type: integer, description: only with code gone}
        cluster: {type: string, description: whose CRM did not answer; only with codes cluster_*}
        request_id: {type: string}
    Outcome:
      type: object
      required: [id, status, message]
      properties:
        id: {type: string}
        status: {type: string, description: 'created, updated, unchanged, cordoned, uncordoned, draining, paused, resumed, rolled_back; running, down, failed, replaced, deploying, deleted when waited for'}
        message: {type: string}
        generation: {type: integer}
        condition: {type: string}
        revision: {type: integer, description: only of a rollback}
        warnings: {type: array, items: {type: string}, description: 'what the Warning headers say'}
        deployments:
          type: array
          items:
            type: object
            properties:
              id: {type: string}
              status: {type: string}
    DeploymentSummary:
      type: object
      required: [key, state, package_name, class_key, clusters, resource_version]
      properties:
        key: {type: string}
        state: {type: string, enum: [running, moving, degraded, down, unconfirmed]}
        why: {type: string, description: the reason for the state in a sentence; absent of one that runs}
        package_name: {type: string}
        class_key: {type: string}
        clusters:
          type: array
          description: where it is, or else where it should be
          items: {type: string}
        revision: {type: integer, description: that it runs or comes to run}
        pinned_to: {type: integer, description: 'the revision whose functions it keeps after a rollback, whatever its package says'}
        stranded: {type: boolean, description: 'it should leave a cluster, and no other one fits'}
        since: {type: string, format: date-time}
        resource_version: {type: integer}
    ResourceNode:
      type: object
      required: [kind]
      properties:
        kind: {type: string, enum: [package, class, deployment, cluster, unit, function, data grid, volume, objects]}
        name: {type: string, description: absent for a data grid and for objects}
        state:
          type: string
          enum: [running, moving, degraded, down, unconfirmed, healthy, unhealthy, unknown]
          description: A cluster has its own health. The state is absent if it is not known, as for the other parts of a unit that is down.
        why: {type: string, description: the reason for the state}
        detail: {type: string, description: a description for people}
        since: {type: string, format: date-time}
        replicas:
          type: object
          description: The pods of a function. It is present only if the request asked for it and Kubernetes answered.
          required: [ready, desired]
          properties:
            ready: {type: integer}
            desired: {type: integer}
        broken: {type: boolean, description: 'the resource, or one below it, needs attention'}
        rollout:
          type: object
          description: on a deployment whose rollout is under way
          required: [revision, phase, steps]
          properties:
            revision: {type: integer}
            phase: {type: string}
            message: {type: string}
            steps:
              type: array
              items:
                type: object
                required: [cluster, stage]
                properties:
                  cluster: {type: string}
                  stage: {type: string, enum: [new, failed, moving, next, old, empty]}
        children:
          type: array
          description: the worst first
          items:
            $ref: '#/components/schemas/ResourceNode'
        omitted: {type: integer, description: the number of children that are left out}
    Trends:
      type: object
      required: [minutes]
      properties:
        minutes:
          type: array
          description: 60 minutes, the oldest first. A figure is absent if no node knows it.
          items:
            type: object
            required: [at]
            properties:
              at: {type: string, format: date-time}
              units_running: {type: integer, description: 'at the end of the minute, without those in unhealthy clusters'}
              changes_per_second: {type: number, description: "writes of clients and of the leader's orchestration"}
              latency_ms: {type: number, description: 'the 99th percentile of the requests for documents, without those that wait'}
              crm_calls_per_second: {type: number}
              edits: {type: integer, description: 'requests that changed a package, deployment or cluster'}
              partial: {type: boolean, description: 'some nodes have no figures of this minute, so the rates may be too low'}
        missing:
          type: array
          description: the nodes that could not be asked
          items: {type: string}
        only: {type: string, description: 'the one node that is counted, if the nodes share an etcd'}
    DrainPlan:
      type: object
      required: [id, would, moves, omitted]
      properties:
        id: {type: string}
        would: {type: string}
        omitted: {type: integer, description: deployments that were not looked at}
        moves:
          type: array
          items:
            type: object
            required: [deployment, to]
            properties:
              deployment: {type: string}
              to:
                type: array
                description: clusters that take over
                items: {type: string}
              stays: {type: string, description: why it cannot leave}
    Session:
      type: object
      required: [principal, role, needs]
      properties:
        principal: {type: string}
        role: {type: string, description: the highest that holds everywhere}
        signed_in: {type: boolean, description: "a cookie of this browser says who he is, until he signs out"}
        projects:
          type: array
          description: "the projects that he has roles in, where he has none for all: the rest is not shown"
          items: {type: string}
        needs:
          type: object
          description: "the role that a change takes, by what is changed; only where the caller lacks it"
          additionalProperties: {type: string}
    PlatformSummary:
      type: object
      required: [failover, backup]
      properties:
        failover:
          type: object
          required: [braked]
          properties:
            braked: {type: boolean, description: "most clusters look lost, so nothing is evicted"}
            since: {type: string, format: date-time}
            message: {type: string}
        backup:
          type: object
          required: [scheduled, destinations]
          properties:
            scheduled: {type: boolean}
            destinations:
              type: array
              description: "where they go; none: no backup can be made"
              items: {type: string}
            cluster_id: {type: string, description: "of this control plane, which its backups carry"}
            newest_at: {type: string, format: date-time, description: "when the newest one of this control plane was made"}
            newest_bytes: {type: integer}
            next_at: {type: string, format: date-time, description: "when the next scheduled one is due; absent: now"}
            running:
              $ref: '#/components/schemas/RunningBackup'
            last_error: {type: string}
            failing_since: {type: string, format: date-time}
    Deletion:
      type: object
      required: [message, id, deleted_envs]
      properties:
        message: {type: string}
        id: {type: string}
        cluster: {type: string, description: "the one that the request names; absent: it names none"}
        deleted_envs:
          type: array
          items: {type: string}
    DeletionPlan:
      type: object
      description: "What a deletion would lead to"
      required: [id, would, deployments, omitted, units, clusters]
      properties:
        id: {type: string}
        would: {type: string, enum: [delete]}
        deployments:
          type: array
          description: "that are deleted with a package"
          items: {type: string}
        omitted: {type: integer, description: "how many more there are, which are not named"}
        units: {type: integer, description: "that end; of a cluster: that are forgotten, and go on there"}
        claims: {type: array, items: {type: string}, description: "they stay, with their objects"}
        clusters:
          type: array
          description: "where those units are"
          items: {type: string}
        message: {type: string, description: "what else there is to know"}
    PackageSummary:
      type: object
      required: [name, version, resource_version, classes, functions, dependencies, deployments]
      properties:
        name: {type: string}
        version: {type: string, nullable: true}
        disabled: {type: boolean}
        resource_version: {type: integer}
        updated_at: {type: string, format: date-time}
        classes:
          type: array
          items: {type: string}
        functions: {type: integer, description: "how many it has"}
        dependencies:
          type: array
          items: {type: string}
        deployments: {type: integer, description: "how many there are of it"}
    Mappings:
      type: object
      required: [deployment_key, cluster_ids, env_ids]
      properties:
        deployment_key: {type: string}
        cluster_ids:
          type: object
          additionalProperties: {type: string}
        env_ids:
          type: object
          additionalProperties: {type: string}
    Package:
      type: object
      required: [name]
      properties:
        resource_version: {type: integer, readOnly: true}
        generation: {type: integer, readOnly: true}
        created_at: {type: string, format: date-time, readOnly: true}
        updated_at: {type: string, format: date-time, readOnly: true}
        project: {type: string, readOnly: true, description: 'the project that it is in; absent: the default one'}
        by: {type: string, readOnly: true, description: 'whose request led to the present generation, as token:ID or local:UID, where that is known'}
        by_name: {type: string, readOnly: true, description: 'the name that he had then, if any; others may have the same'}
        name: {type: string}
        version: {type: string, nullable: true}
        metadata:
          type: object
          properties:
            author: {type: string, nullable: true}
            description: {type: string, nullable: true}
            tags:
              type: array
              items: {type: string}
        dependencies:
          type: array
          items: {type: string}
        disabled: {type: boolean}
        classes:
          type: array
          items:
            $ref: '#/components/schemas/Class'
        functions:
          type: array
          items:
            $ref: '#/components/schemas/Function'
        deployments:
          type: array
          items:
            $ref: '#/components/schemas/Deployment'
    Class:
      type: object
      required: [key]
      properties:
        key: {type: string}
        description: {type: string, nullable: true}
        state_spec:
          type: object
          nullable: true
          properties:
            consistency_model: {type: string, enum: [NONE, READ_YOUR_WRITE, BOUNDED_STALENESS, STRONG], description: only STRONG has an effect}
            persistent: {type: boolean, description: "a new deployment in one cluster keeps its objects on a volume"}
            serialization_format: {type: string, description: "kept, without effect"}
            default_provider: {type: string, description: "kept, without effect"}
            key_specs:
              type: array
              description: kept, without effect
              items:
                type: object
                required: [name, key_type]
                properties:
                  name: {type: string}
                  key_type: {type: string}
        options: {type: object, additionalProperties: {type: string}, description: for the data grid of every deployment of the class}
        function_bindings:
          type: array
          items:
            $ref: '#/components/schemas/FunctionBinding'
    FunctionBinding:
      type: object
      required: [name, function_key]
      properties:
        name: {type: string}
        function_key: {type: string}
        access_modifier: {type: string, enum: [PUBLIC, INTERNAL, PRIVATE], default: PUBLIC}
        stateless: {type: boolean}
        parameters:
          type: array
          items: {type: string}
    Function:
      type: object
      required: [key]
      properties:
        key: {type: string}
        function_type: {type: string, enum: [BUILTIN, CUSTOM, MACRO, LOGICAL, WASM], description: "kept, without effect: provision_config says what runs"}
        description: {type: string, nullable: true}
        provision_config:
          $ref: '#/components/schemas/ProvisionConfig'
        config:
          type: object
          additionalProperties: {type: string}
        secrets:
          $ref: '#/components/schemas/Secrets'
        pull_secrets:
          $ref: '#/components/schemas/PullSecrets'
    Secrets:
      type: array
      description: >-
        Kubernetes Secrets whose keys become variables of the function. In the project shop, db means the Secret oaas.shop.db.
        An override adds to the function's list. A function with wasm_module_url can have none.
      maxItems: 32
      items: {type: string, description: "lower case letters, digits and '-', at most 63"}
    PullSecrets:
      type: array
      description: Kubernetes Secrets with which the function's image is pulled. The rules are those of secrets.
      maxItems: 32
      items: {type: string}
    ProvisionConfig:
      type: object
      nullable: true
      properties:
        container_image: {type: string, nullable: true}
        wasm_module_url: {type: string, nullable: true}
        port: {type: integer, nullable: true}
        max_concurrency: {type: integer}
        need_http2: {type: boolean}
        cpu_request: {type: string, nullable: true, description: as Kubernetes writes it}
        memory_request: {type: string, nullable: true}
        cpu_limit: {type: string, nullable: true}
        memory_limit: {type: string, nullable: true}
        min_scale: {type: integer, nullable: true}
        max_scale: {type: integer, nullable: true}
        wasm_fuel: {type: integer, format: int64, description: bounds the work of one invocation of a module}
    FunctionDeployment:
      type: object
      required: [function_key]
      properties:
        function_key: {type: string}
        description: {type: string}
        available_location: {type: string}
        qos_requirement:
          type: object
          description: kept, without effect
          properties:
            throughput: {type: integer}
            availability: {type: number}
        provision_config:
          $ref: '#/components/schemas/ProvisionConfig'
        config:
          type: object
          additionalProperties: {type: string}
        secrets:
          $ref: '#/components/schemas/Secrets'
        pull_secrets:
          $ref: '#/components/schemas/PullSecrets'
    Requirements:
      type: object
      description: availability and cpu_utilization_target are fractions; above 1, up to 100, they are percent.
      properties:
        min_throughput_rps: {type: integer, nullable: true}
        availability: {type: number, nullable: true}
        cpu_utilization_target: {type: number, nullable: true}
    Telemetry:
      type: object
      properties:
        enabled: {type: boolean}
        traces: {type: boolean}
        metrics: {type: boolean}
        logs: {type: boolean}
        sampling_rate: {type: number}
        service_name: {type: string}
        resource_attributes:
          type: object
          additionalProperties: {type: string}
    Methods:
      type: object
      required: [methods]
      properties:
        methods:
          type: array
          items:
            type: object
            properties:
              name: {type: string}
              stateless: {type: boolean, description: a call names no object}
              gateway_path: {type: string, description: "where the platform's gateway takes a POST for partition 0; ID stands for the object"}
              gateway_url: {type: string, description: 'the whole URL, if a gateway is configured'}
    ObjectPage:
      type: object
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
              entry_count: {type: integer, format: int64}
              version: {type: integer, format: int64, description: counts its changes}
        next_cursor: {type: string, description: 'absent on the last page, which may be empty'}
        collections:
          type: array
          description: all collections of the data grids that run
          items:
            type: object
            required: [name, partitions]
            properties:
              name: {type: string}
              partitions: {type: integer}
    Object:
      type: object
      description: each entry is in one of entries, text, base64 and crdt_maps
      required: [id]
      properties:
        id: {type: string}
        collection: {type: string, description: absent for the first}
        partition: {type: integer, description: absent for 0}
        entries: {type: object, additionalProperties: {}, description: values that are compact JSON}
        text: {type: object, additionalProperties: {type: string}, description: other readable values}
        base64: {type: object, additionalProperties: {type: string, format: byte}, description: other bytes}
        crdt_maps: {type: object, additionalProperties: {type: string, format: byte}, description: values of the type CRDT_MAP}
        triggers:
          type: object
          properties:
            func_trigger:
              type: object
              description: by method
              additionalProperties:
                type: object
                properties:
                  on_complete: {$ref: '#/components/schemas/TriggerTargets'}
                  on_error: {$ref: '#/components/schemas/TriggerTargets'}
            data_trigger:
              type: object
              description: by the key of an entry
              additionalProperties:
                type: object
                properties:
                  on_create: {$ref: '#/components/schemas/TriggerTargets'}
                  on_update: {$ref: '#/components/schemas/TriggerTargets'}
                  on_delete: {$ref: '#/components/schemas/TriggerTargets'}
    TriggerTargets:
      type: array
      items:
        type: object
        required: [cls_id, fn_id]
        properties:
          cls_id: {type: string, description: a collection}
          partition_id: {type: integer}
          object_id: {type: string, description: absent for a stateless method}
          fn_id: {type: string, description: a method}
          req_options: {type: object, additionalProperties: {type: string}}
    ImportResult:
      type: object
      required: [written, unchanged, failed, data_grids]
      properties:
        written: {type: integer}
        unchanged: {type: integer, description: objects that were there already}
        failed:
          type: array
          items:
            type: object
            required: [id, collection, partition, reason, message]
            properties:
              id: {type: string}
              collection: {type: string}
              partition: {type: integer}
              reason: {type: string, enum: [differs, hidden, too_large, refused]}
              message: {type: string}
        data_grids: {type: string, description: 'changes when a data grid starts again, which can lose the objects of earlier batches'}
    FunctionRestart:
      type: object
      required: [state, clusters]
      properties:
        state: {type: string, description: that of the cluster that is furthest from done}
        clusters:
          type: array
          items:
            type: object
            required: [cluster, state]
            properties:
              cluster: {type: string}
              state: {type: string, description: 'failed; restarting; done: all pods are new and ready, and the old ones are gone; no_pods: all functions are WebAssembly modules'}
              message: {type: string, description: 'why it failed, or what it waits for'}
    Logs:
      type: object
      properties:
        lines:
          type: array
          items:
            type: object
            properties:
              time: {type: string, format: date-time}
              cluster: {type: string}
              pod: {type: string}
              text: {type: string}
        notes: {type: array, items: {type: string}, description: why lines are missing}
        next: {type: string}
    Volume:
      type: object
      description: for a class with state_spec.persistent, in one cluster
      properties:
        size: {type: string, description: 'the least size; 10Gi by default'}
        storage_class: {type: string, description: "by default that of the cluster"}
    UnitVolume:
      type: object
      description: where on disk the data grid keeps its objects
      properties:
        claim: {type: string}
        path: {type: string}
        collections: {type: array, items: {type: string}}
        partitions: {type: integer}
        request:
          $ref: '#/components/schemas/Volume'
    DataGrid:
      type: object
      properties:
        collections:
          type: array
          items: {type: string}
        partition_count: {type: integer}
        replica_count: {type: integer}
        shard_type: {type: string}
        options: {type: object, additionalProperties: {type: string}, description: for the data grid; they win over those of the class}
        zenoh_mode: {type: string, enum: [peer, client, router]}
        volume:
          $ref: '#/components/schemas/Volume'
        log: {type: string}
        env_node_ids:
          type: object
          additionalProperties:
            type: array
            items: {type: integer}
    Deployment:
      type: object
      required: [key, package_name, class_key]
      not: {required: [state, clusters]} # that is a DeploymentSummary
      properties:
        resource_version: {type: integer, readOnly: true}
        generation: {type: integer, readOnly: true}
        created_at: {type: string, format: date-time, readOnly: true}
        updated_at: {type: string, format: date-time, readOnly: true}
        project: {type: string, readOnly: true, description: 'the project that it is in; absent: the default one'}
        by: {type: string, readOnly: true, description: 'whose request led to the present generation, as token:ID or local:UID, where that is known'}
        by_name: {type: string, readOnly: true, description: 'the name that he had then, if any; others may have the same'}
        last_request:
          type: object
          readOnly: true
          description: which request led to a generation, the newest one that a request led to
          required: [generation, id]
          properties:
            generation: {type: integer}
            id: {type: string, description: its X-Request-Id}
            trace_parent: {type: string, description: 'its W3C trace context, if it is recorded'}
        observed_generation: {type: integer, readOnly: true}
        deletion_requested_at: {type: string, format: date-time, readOnly: true}
        condition: {type: string, enum: [PENDING, DEPLOYING, RUNNING, DOWN, DELETED], readOnly: true}
        conditions:
          type: array
          readOnly: true
          items:
            type: object
            required: [type, status, reason, last_transition_time]
            properties:
              type: {type: string}
              status: {type: string, enum: ['True', 'False', Unknown]}
              reason: {type: string}
              message: {type: string}
              last_transition_time: {type: string, format: date-time}
        status:
          type: object
          readOnly: true
          properties:
            replication_factor: {type: integer}
            selected_envs:
              type: array
              items: {type: string}
            achieved_quorum_availability: {type: number}
            last_error: {type: string}
            object_places: {type: integer, description: 'in how many data grids each object is known to be, in memory'}
        key: {type: string}
        package_name: {type: string}
        class_key: {type: string}
        target_envs:
          type: array
          items: {type: string}
        available_envs:
          type: array
          items: {type: string}
        nfr_requirements:
          $ref: '#/components/schemas/Requirements'
        env_templates:
          type: object
          additionalProperties: {type: string}
        env_overrides:
          type: object
          description: What differs in a cluster, or in a targeted environment, from what the functions say. What is not given stays
          additionalProperties:
            type: object
            properties:
              provision_config:
                $ref: '#/components/schemas/ProvisionConfig'
              config:
                type: object
                additionalProperties: {type: string}
              secrets:
                $ref: '#/components/schemas/Secrets'
              pull_secrets:
                $ref: '#/components/schemas/PullSecrets'
              functions:
                type: array
                description: For single functions; it counts more than what is for all
                items:
                  type: object
                  required: [function_key]
                  properties:
                    function_key: {type: string}
                    provision_config:
                      $ref: '#/components/schemas/ProvisionConfig'
                    config:
                      type: object
                      additionalProperties: {type: string}
                    secrets:
                      $ref: '#/components/schemas/Secrets'
                    pull_secrets:
                      $ref: '#/components/schemas/PullSecrets'
        functions:
          type: array
          items:
            $ref: '#/components/schemas/FunctionDeployment'
        replicas:
          type: object
          description: How many replicas of each function run in each cluster, where the function does not say so itself
          properties:
            min: {type: integer}
            max: {type: integer}
            target: {type: integer}
        default_cluster: {type: string, readOnly: true, description: Where it belongs while it does not say where}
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
        rollback_on_partial: {type: boolean, description: give a generation up everywhere when it cannot be brought up somewhere}
        revision: {type: integer, readOnly: true}
        rollout_status:
          type: object
          readOnly: true
          properties:
            phase: {type: string, enum: [Progressing, Paused, Failed, RolledBack, Complete]}
            generation: {type: integer}
            revision: {type: integer}
            updated: {type: integer}
            total: {type: integer}
            message: {type: string}
            since: {type: string, format: date-time}
        shard_type: {type: string, readOnly: true, description: of the data grids where odgm does not say}
        volume_claim: {type: string, readOnly: true, description: the PersistentVolumeClaim with the objects}
        placed_on:
          type: array
          readOnly: true
          items:
            $ref: '#/components/schemas/PlacedCluster'
        avoided_clusters:
          type: array
          readOnly: true
          items:
            type: object
            properties:
              cluster: {type: string}
              reason: {type: string}
              message: {type: string}
              since: {type: string, format: date-time}
    Placement:
      type: object
      properties:
        clusters: {type: integer}
        selector:
          type: object
          additionalProperties: {type: string}
        requirements:
          type: array
          items:
            type: object
            properties:
              key: {type: string}
              operator: {type: string, enum: [In, NotIn, Exists, DoesNotExist]}
              values:
                type: array
                items: {type: string}
        spread:
          type: array
          items:
            type: object
            properties:
              label: {type: string}
              max_skew: {type: integer}
              required: {type: boolean}
        affinity:
          type: array
          items:
            $ref: '#/components/schemas/AffinityTerm'
        anti_affinity:
          type: array
          items:
            $ref: '#/components/schemas/AffinityTerm'
        weights:
          type: object
          additionalProperties: {type: integer}
    AffinityTerm:
      type: object
      properties:
        class: {type: string}
        deployment: {type: string}
        required: {type: boolean}
        weight: {type: integer, minimum: 1, maximum: 100}
    Failover:
      type: object
      properties:
        enabled: {type: boolean}
        toleration: {type: string}
        backups:
          type: array
          items: {type: string}
        failback: {type: boolean}
    Rollout:
      type: object
      properties:
        strategy: {type: string, enum: [parallel, waves]}
        wave: {type: string, description: a count or a percentage}
        max_unavailable: {type: string, description: a count or a percentage}
        soak: {type: string}
        progress_deadline: {type: string}
        on_failure: {type: string, enum: [pause, rollback, continue]}
        paused: {type: boolean}
        return_to: {type: integer, description: 'written by a rollback: the revision whose content this is'}
        lose_objects: {type: string, description: 'written by lose-objects: the plan that may end data grids with the objects they hold'}
    Rollback:
      type: object
      properties:
        revision: {type: integer, description: 0 or absent is the last good one}
    Revision:
      type: object
      properties:
        revision: {type: integer}
        deployment_key: {type: string}
        generation: {type: integer}
        package_resource_version: {type: integer}
        bindings: {type: array, items: {type: string}}
        template: {type: string}
        created_at: {type: string, format: date-time}
        good_since: {type: string, format: date-time}
        cause: {type: string}
        changed: {type: string, description: 'what changed with it: deployment, package, or "deployment and package"'}
        request_id: {type: string, description: the X-Request-Id of the request that made it}
        by: {type: string, description: 'who changed the deployment, or its package, as token:ID or local:UID, where that is known'}
        by_name: {type: string, description: 'the name that he had then, if any'}
        deployment:
          $ref: '#/components/schemas/Deployment'
    PlacedCluster:
      type: object
      properties:
        cluster: {type: string}
        node_ids:
          type: array
          items: {type: integer}
        for: {type: string, description: the target that the cluster stands in for}
        replaces: {type: string, description: the cluster whose unit goes when the one here runs}
        unfit: {type: boolean, description: 'the place is not what was asked for; there is no better one'}
        wish: {type: string, description: digest of what the place was chosen by}
        needed: {type: integer}
    Plan:
      type: object
      required: [id, would, units, placed_on, requirements, verdicts, changes, shortfall, unknown_envs, stranded, template]
      properties:
        id: {type: string}
        would: {type: string, enum: [create, update, roll, nothing]}
        revision: {type: integer, description: that a return would lead to}
        reason: {type: string, description: why there is no plan}
        message: {type: string}
        units:
          type: array
          nullable: true
          items:
            $ref: '#/components/schemas/Unit'
        placed_on:
          type: array
          items:
            $ref: '#/components/schemas/PlacedCluster'
        requirements:
          type: object
          properties:
            clusters: {type: integer}
            availability: {type: number}
            achieved_availability: {type: number}
            quorum: {type: boolean}
            min_scale: {type: integer}
            notes:
              type: array
              items: {type: string}
        verdicts:
          type: array
          items:
            type: object
            properties:
              cluster: {type: string}
              selected: {type: boolean}
              score: {type: number}
              reasons:
                type: array
                items: {type: string}
        changes:
          type: array
          items:
            $ref: '#/components/schemas/PlanChange'
        waits: {type: string, description: 'why the change waits: which objects would be lost, or where secrets cannot be set'}
        objects: {type: string, description: where they will be}
        warning: {type: string, description: about the volume of a persistent class}
        ways:
          type: array
          description: what can be done about a change that waits
          items: {type: string}
        shortfall: {type: string}
        unknown_envs:
          type: array
          items: {type: string}
        stranded:
          type: array
          description: clusters that the deployment should leave, and cannot
          items: {type: string}
        stays: {type: string, description: why it cannot leave them}
        template: {type: string}
    Unit:
      type: object
      description: what a cluster is told to run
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
          allOf:
            - $ref: '#/components/schemas/DataGrid'
            - type: object
              properties:
                odgm_node_id: {type: integer}
                collection_assignments:
                  type: object
                  additionalProperties:
                    type: array
                    items:
                      type: object
                      properties:
                        primary: {type: integer}
                        replica:
                          type: array
                          items: {type: integer}
                        shard_ids:
                          type: array
                          items: {type: integer}
                invocations:
                  type: object
                  additionalProperties:
                    type: object
                    properties:
                      function_key: {type: string}
                      stateless: {type: boolean}
        telemetry:
          $ref: '#/components/schemas/Telemetry'
        selected_template: {type: string}
    Rehearsal:
      type: object
      required: [at, steps, short, unfinished, harm]
      properties:
        at: {type: string, format: date-time, description: of when the state was that it began with}
        steps:
          type: array
          items:
            type: object
            required: [step, seconds, rested, units, objects_lost, brake]
            properties:
              step: {type: string}
              seconds: {type: number, description: until nothing moved any more}
              rested: {type: boolean, description: nothing moves any more}
              units:
                type: array
                items:
                  type: object
                  properties:
                    deployment: {type: string}
                    action: {type: string, enum: [starts, ends, moves, replaced, changes, lost]}
                    cluster: {type: string}
                    from: {type: string}
                    unit: {type: string}
                    replaces: {type: string}
                    reason: {type: string}
              objects_lost:
                type: array
                description: data grids that end with the objects that only they hold
                items:
                  type: object
                  properties:
                    deployment: {type: string}
                    cluster: {type: string}
                    unit: {type: string}
                    reason: {type: string}
              brake: {type: string, enum: ["off", "on", released], description: what became of the failover brake}
        short:
          type: array
          description: deployments that run in fewer places than they want
          items:
            type: object
            properties:
              deployment: {type: string}
              running: {type: integer}
              wanted: {type: integer}
              reason: {type: string}
              before: {type: boolean, description: it was so before}
        unfinished:
          type: array
          description: deployments that do not get where they should by themselves
          items:
            type: object
            properties:
              deployment: {type: string}
              reason: {type: string}
              message: {type: string}
              before: {type: boolean}
        harm: {type: boolean}
    Applied:
      type: object
      required: [stored, things, problems]
      properties:
        stored: {type: boolean, description: 'false: this is what would be'}
        things:
          type: array
          items:
            type: object
            required: [kind, name, outcome, diff]
            properties:
              kind: {type: string, enum: [cluster, package, deployment, runtime-state]}
              name: {type: string}
              outcome: {type: string, enum: [created, updated, unchanged]}
              line: {type: integer, description: where the text describes it}
              diff: {type: string, description: 'from what was stored to the text, as YAML; empty: nothing differs'}
              plan:
                $ref: '#/components/schemas/AppliedPlan'
              rolls: {type: integer, description: how many deployments of the package get other units}
              others:
                type: array
                description: those of them that the text does not describe
                items:
                  $ref: '#/components/schemas/AppliedPlan'
              omitted: {type: integer, description: deployments that were not looked at}
        problems:
          type: array
          description: 'what does not keep the text from being stored: mistakes, fields without effect, switches that stay'
          items:
            type: object
            required: [path, message]
            properties:
              path: {type: string}
              message: {type: string}
              line: {type: integer}
              mistake: {type: boolean, description: 'hardly meant so: a field that is not known, a function without an image or a module'}
    AppliedPlan:
      type: object
      required: [id, would, changes]
      properties:
        id: {type: string}
        would: {type: string, enum: [create, update, roll, nothing]}
        reason: {type: string}
        message: {type: string}
        shortfall: {type: string}
        waits: {type: string, description: it waits until the loss of objects is allowed or secrets can be set}
        ways:
          type: array
          description: what can be done about a change that waits
          items: {type: string}
        changes:
          type: array
          items:
            $ref: '#/components/schemas/PlanChange'
    PlanChange:
      type: object
      properties:
        action: {type: string, enum: [create, keep, replace, remove, change]}
        cluster: {type: string}
        unit: {type: string}
        replaces: {type: string}
        reason: {type: string}
        waits: {type: boolean, description: it waits until the loss of objects is allowed or secrets can be set}
    PackagePlan:
      type: object
      required: [id, would]
      properties:
        id: {type: string}
        would: {type: string, enum: [create, update, nothing]}
        deployments:
          type: array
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
              shortfall: {type: string}
        plans:
          type: array
          description: of the embedded deployments
          items:
            $ref: '#/components/schemas/Plan'
        omitted: {type: integer}
    Event:
      type: object
      properties:
        sequence: {type: integer}
        at: {type: string, format: date-time}
        type: {type: string, enum: [Normal, Warning, Alarm]}
        kind: {type: string, enum: [deployment, cluster, package, node]}
        name: {type: string}
        reason: {type: string}
        message: {type: string}
        cluster: {type: string}
        unit: {type: string}
        request_id: {type: string, description: the X-Request-Id of the request that led to it}
        trace_id: {type: string, description: "the request's trace, where it was traced"}
        project: {type: string, description: 'the project of the deployment or package; absent: the default one, or none'}
        by: {type: string, description: 'who wanted what it tells of, as token:ID or local:UID; absent where nobody did, and where that is not known'}
        by_name: {type: string, description: 'the name that he had then, if any'}
    DeploymentStatus:
      type: object
      required: [id, status, phase, message, last_updated]
      properties:
        id: {type: string}
        status: {type: string, description: 'Running, Down or Pending'}
        phase: {type: string}
        message: {type: string, nullable: true}
        last_updated: {type: string}
        condition: {type: string, description: only of a deployment}
        units:
          type: array
          description: only of a deployment
          items:
            $ref: '#/components/schemas/UnitStatus'
    DeploymentRecord:
      type: object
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
          nullable: true
          properties:
            overall_status: {type: string}
            throughput_status: {type: string, nullable: true}
            latency_status: {type: string, nullable: true}
            availability_status: {type: string, nullable: true}
            last_checked: {type: string}
        resource_refs:
          type: array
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
      properties:
        id: {type: string}
        deployment_key: {type: string}
        cluster: {type: string}
        generation: {type: integer}
        phase: {type: string, enum: [PENDING, DEPLOYING, RUNNING, DOWN, DELETING]}
        crm_id: {type: string}
        message: {type: string}
        last_error: {type: string}
        attempts: {type: integer}
        last_transition_time: {type: string, format: date-time}
        next_retry_at: {type: string, format: date-time}
        revision: {type: integer}
        stands_for: {type: string, description: 'the id that a new unit with its content would have, where it was changed in place'}
        runs: {type: string}
        grid: {type: string, description: digest of what its data grid is}
        stateful: {type: boolean, description: 'its data grid holds objects, which end with it'}
        copies: {type: boolean, description: 'its data grid copies its objects to those of the other units'}
        served: {type: boolean, description: it ran at some time}
        grid_pod: {type: string}
        modules:
          type: object
          description: whether its data grid has loaded its WebAssembly modules
          properties:
            state: {type: string, enum: [compiling, loaded, failed, unverified]}
            message: {type: string}
            grid_pod: {type: string, description: the process that was checked}
            shards: {type: integer, description: the most shards that were open while it compiled}
            retries: {type: integer}
            never_ran: {type: boolean}
            inherited: {type: boolean, description: the process may be older than this release}
        volume:
          $ref: '#/components/schemas/UnitVolume'
        adoption: {type: string}
    RuntimeState:
      type: object
      required: [key]
      properties:
        resource_version: {type: integer, readOnly: true}
        generation: {type: integer, readOnly: true}
        created_at: {type: string, format: date-time, readOnly: true}
        updated_at: {type: string, format: date-time, readOnly: true}
        project: {type: string, readOnly: true, description: 'the project that it is in; absent: the default one'}
        by: {type: string, readOnly: true, description: 'whose request led to the present generation, as token:ID or local:UID, where that is known'}
        by_name: {type: string, readOnly: true, description: 'the name that he had then, if any; others may have the same'}
        cluster: {type: string, readOnly: true, description: 'that runs the unit; absent: somebody wrote the state'}
        key: {type: string, description: 'of a state that the control plane wrote: the id of the unit'}
        class_key: {type: string}
        deployment_id: {type: string}
        status: {type: string, description: 'of a unit: PENDING, DEPLOYING, RUNNING, DOWN or DELETING'}
        health: {type: string, description: 'of a unit: HEALTHY, DEGRADED, UNHEALTHY or UNKNOWN'}
        metrics:
          $ref: '#/components/schemas/RuntimeMetrics'
        last_updated: {type: string, format: date-time}
    RuntimeMetrics:
      type: object
      properties:
        cpu_usage: {type: number, description: in cores}
        memory_usage: {type: number, description: in bytes}
        request_count: {type: integer}
        error_count: {type: integer}
        average_latency: {type: number, description: in milliseconds}
    ClusterInfo:
      type: object
      properties:
        name: {type: string}
        health:
          $ref: '#/components/schemas/ClusterHealth'
        base_url: {type: string}
        protocol: {type: string, enum: [http, grpc]}
        labels:
          type: object
          additionalProperties: {type: string}
        environments:
          type: array
          items: {type: string}
        weight: {type: integer}
        cordoned: {type: boolean}
        draining: {type: boolean}
        managed_by: {type: string, enum: [config, api]}
        units: {type: integer}
        capacity: {type: integer}
        resource_version: {type: integer}
    Cluster:
      type: object
      required: [name, base_url]
      properties:
        resource_version: {type: integer, readOnly: true}
        generation: {type: integer, readOnly: true}
        created_at: {type: string, format: date-time, readOnly: true}
        updated_at: {type: string, format: date-time, readOnly: true}
        by: {type: string, readOnly: true, description: 'whose request led to the present generation, as token:ID or local:UID, where that is known'}
        by_name: {type: string, readOnly: true, description: 'the name that he had then, if any; others may have the same'}
        name: {type: string}
        base_url: {type: string, description: 'http:// or https://; url is accepted too'}
        protocol: {type: string, enum: [http, grpc], description: 'left out, it is found out: http until the CRM turns out to speak grpc'}
        labels:
          type: object
          additionalProperties: {type: string}
        environments:
          type: array
          items: {type: string}
        weight: {type: integer, description: 100 when absent}
        capacity: {type: integer}
        cordoned: {type: boolean}
        draining: {type: boolean}
        timeout: {type: string}
        retry_attempts: {type: integer}
        max_concurrency: {type: integer}
        auth:
          type: object
          properties:
            type: {type: string, enum: [none, bearer, basic, certificate]}
            username: {type: string}
        tls:
          type: object
          properties:
            ca_pem: {type: string}
            server_name: {type: string}
            insecure: {type: boolean}
        kubernetes:
          type: object
          description: 'where the CRM makes its units; credentials are found on each node by the name of the cluster'
          properties:
            namespace: {type: string}
            context: {type: string}
        detected:
          type: array
          description: 'members that nobody gave: the control plane finds them out and fills them in'
          items: {type: string, enum: [protocol, kubernetes]}
        managed_by: {type: string, enum: [config, api], readOnly: true}
        health:
          readOnly: true
          allOf:
            - $ref: '#/components/schemas/ClusterHealth'
        units: {type: integer, readOnly: true}
    ClusterHealth:
      type: object
      properties:
        cluster_name: {type: string}
        status: {type: string}
        crm_version: {type: string, nullable: true}
        last_seen: {type: string, format: date-time, nullable: true, description: 'null only with the setting compatible: never'}
        stale:
          type: boolean
          description: 'recorded before the present leader began, which has not asked the CRM yet: for a moment after a change of leader'
        node_count: {type: integer, nullable: true}
        ready_nodes: {type: integer, nullable: true}
        availability: {type: number, nullable: true}
        reason: {type: string, description: 'of the status; of a healthy cluster: what it lacks, if anything'}
        message: {type: string}
        since: {type: string, format: date-time}
        circuit: {type: string, enum: [closed, open, half_open]}
        in_place: {type: boolean, description: units there can be changed without ending their objects}
        fence:
          type: object
          description: 'by which terms the CRM knows a control plane, so that it can refuse one that was replaced'
          properties:
            holder: {type: string, description: 'the control plane that the CRM obeyed last, as far as is known here'}
            address: {type: string, description: 'where it did'}
            base: {type: integer, description: 'what is added to the terms that the CRM is shown'}
            proven: {type: boolean, description: 'it has made a change for the holder; that it answers questions says less'}
        load:
          type: object
          properties:
            units: {type: integer}
            capacity: {type: integer}
            cpu: {type: number}
            memory: {type: number}
    RestoreOutcome:
      type: object
      properties:
        status: {type: string, enum: [restored]}
        index: {type: integer, description: "of the state now"}
        from_cluster: {type: string}
        from_index: {type: integer}
        content_digest: {type: string}
        documents:
          type: object
          description: How many of each kind
          additionalProperties: {type: integer}
    StoredBackup:
      type: object
      properties:
        name: {type: string}
        destination: {type: string}
        created_at: {type: string, format: date-time}
        index: {type: integer}
        size: {type: integer}
        cluster_id: {type: string, description: "of the control plane it was made of"}
    RunningBackup:
      type: object
      description: "the backup that the node which answers is making"
      required: [since, destination, step, done, size]
      properties:
        since: {type: string, format: date-time}
        destination: {type: string}
        step: {type: string, enum: [reads, writes, checks]}
        done: {type: integer, description: "bytes of this step"}
        size: {type: integer, description: "bytes in all; 0 while that is not known"}
    Grant:
      type: object
      properties:
        id: {type: string}
        principal: {type: string, description: "token:ID or ISSUER:SUBJECT; left out where a group is named"}
        group: {type: string, description: "ISSUER:GROUP"}
        role: {type: string, enum: [viewer, developer, operator, admin]}
        project: {type: string, description: "* stands for all"}
        managed_by: {type: string, description: "config: it comes from auth.grants_file"}
        created_at: {type: string, format: date-time}
        created_by: {type: string}
    Project:
      type: object
      properties:
        name: {type: string}
        created_at: {type: string, format: date-time, readOnly: true}
        created_by: {type: string, readOnly: true, description: "told to admins"}
        limits: {$ref: '#/components/schemas/ProjectLimits'}
        usage:
          type: object
          readOnly: true
          description: "what it holds"
          required: [packages, deployments, bytes]
          properties:
            packages: {type: integer}
            deployments: {type: integer, description: "also those that are being deleted"}
            bytes: {type: integer}
    ProjectLimits:
      type: object
      description: "what a project may hold; absent or 0: any number"
      properties:
        packages: {type: integer, minimum: 0}
        deployments: {type: integer, minimum: 0}
        bytes: {type: integer, minimum: 0, description: "of what people wrote in packages, deployments and runtime states"}
    ProjectMove:
      type: object
      required: [project, packages, deployments]
      properties:
        project:
          type: string
        status:
          type: string
          enum: [updated, unchanged]
        would:
          type: string
          description: In place of status, for a dry run
          enum: [update, nothing]
        packages:
          type: array
          items:
            type: string
        deployments:
          type: array
          description: Those of the packages
          items:
            type: string
        secrets:
          type: object
          description: By deployment, the full names of the Secrets that it uses in the new project
          additionalProperties:
            type: array
            items:
              type: string
    Artifact:
      type: object
      required: [id, size, url, has_source]
      properties:
        id: {type: string, description: its SHA-256}
        size: {type: integer}
        url: {type: string, description: where units find it}
        has_source: {type: boolean}
        source_package: {type: string}
        source_function: {type: string, description: the key of the class}
        built_at: {type: string, format: date-time}
        unused: {type: boolean, description: in a list; no stored document names it}
    ScriptRequest:
      type: object
      required: [source]
      properties:
        source: {type: string, description: at most 1 MiB}
        language: {type: string, default: typescript}
        package_name: {type: string, description: for build and deploy}
        class_key: {type: string, description: for build and deploy}
        function_bindings:
          type: array
          description: "for deploy: the methods that can be called; without any, the stored ones, or else one with the name of the class"
          items:
            type: object
            required: [name]
            properties:
              name: {type: string}
              stateless: {type: boolean}
        target_envs: {type: array, description: 'for deploy; without any, the stored ones', items: {type: string}}
        method_name: {type: string, description: for test}
        payload: {description: 'for test: any JSON'}
        initial_state: {description: 'for test: any JSON'}
    ScriptAnswer:
      type: object
      required: [success]
      properties:
        success: {type: boolean}
        deployment_key: {type: string}
        artifact_id: {type: string}
        artifact_url: {type: string}
        wasm_size: {type: integer}
        source_stored: {type: boolean}
        errors: {type: array, items: {type: string}}
        message: {type: string}
        warnings: {type: array, items: {type: string}, description: 'what the Warning headers say'}
    ScriptTest:
      type: object
      required: [success, logs, durationMs]
      properties:
        success: {type: boolean}
        result: {description: any JSON}
        finalState: {description: any JSON}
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
        name: {type: string, description: "lower-case letters, digits and dashes; shared may be read by all who may read in any project"}
        limits: {$ref: '#/components/schemas/ProjectLimits'}
    NewGrant:
      type: object
      properties:
        principal: {type: string}
        group: {type: string}
        role: {type: string, enum: [viewer, developer, operator, admin]}
        project: {type: string, description: "where the role holds, if it is not operator; * or absent: in all projects, or the only one that the caller is admin of"}
    WebhookStatus:
      type: object
      required: [name, target, delivered, failed, lost]
      properties:
        name: {type: string}
        target: {type: string, description: "scheme and host of its address"}
        delivered: {type: integer, description: "events that it took, since this node leads"}
        failed: {type: integer, description: "attempts that came to nothing"}
        lost: {type: integer, description: "events that made room for newer ones before it took them"}
        last_delivered: {type: string, format: date-time}
        waiting_since: {type: string, format: date-time, description: "when the oldest event happened that it has not taken; absent: there is none"}
        error: {type: string, description: "why it has not"}
        next_attempt: {type: string, format: date-time}
    WebhookTest:
      type: object
      required: [name, target, delivered, duration_ms]
      properties:
        name: {type: string}
        target: {type: string, description: "scheme and host of its address"}
        delivered: {type: boolean}
        error: {type: string, description: "why not"}
        duration_ms: {type: integer}
    AuditHash:
      type: object
      properties:
        node: {type: string}
        sequence: {type: integer, description: "the number of a line in the node's record"}
        hash: {type: string, description: "of that line, and so of all before it"}
        at: {type: string, format: date-time}
    Door:
      type: object
      description: An issuer at which people sign in
      required: [name, url, client_id, scopes]
      properties:
        name: {type: string}
        url: {type: string, description: "what the issuer calls itself, and is asked below"}
        client_id: {type: string, description: "as whom a command line asks it"}
        client_secret: {type: string, description: "of that client, for issuers that want one from desktop programs"}
        scopes: {type: array, items: {type: string}}
        groups_claim: {type: string, description: "if the ID token lacks this claim, send the access token with it"}
        refusal: {type: string, description: "why the node would refuse a sign-in now"}
    AccessToken:
      type: object
      properties:
        warning: {type: string, description: "after a sign-in: why the person's groups are unknown"}
        id: {type: string}
        name: {type: string}
        principal: {type: string, description: "how its bearer is called in grants"}
        roles: {type: array, items: {type: string}, description: "those that hold in all projects"}
        projects: {type: object, additionalProperties: {type: string}, description: "the roles that hold in one project each, by its name"}
        project: {type: string, description: "the one that it was made for: its admins may change it, and it gets no role elsewhere"}
        expires_at: {type: string, format: date-time}
        rotating: {type: boolean, description: "the secret before is still good, too"}
        managed_by: {type: string}
        created_at: {type: string, format: date-time}
        created_by: {type: string}
        token: {type: string, description: "the token itself, only in the answer to who makes it"}
    NewToken:
      type: object
      properties:
        name: {type: string}
        role: {type: string, enum: [viewer, developer, operator, admin]}
        ttl: {type: string, description: "how long it is good, as 720h; 90 days otherwise"}
        first: {type: boolean, description: "only if nothing says yet who may do what"}
        project: {type: string, description: "where the role holds; absent: in all projects, or the only one that the caller is admin of"}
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
        snapshot: {type: boolean, description: "a snapshot was made; none is when nothing changed since the last"}
        before_bytes: {type: integer, description: "size of the state file before"}
        after_bytes: {type: integer, description: "and after"}
    TransferLeader:
      type: object
      properties:
        to: {type: string, description: "name or id of the server; empty: the one that is least behind"}
    JoinAddrs:
      type: object
      properties:
        addrs:
          type: array
          items: {type: string}
    ControlPlaneHealth:
      type: object
      properties:
        healthy: {type: boolean}
        failure_tolerance: {type: integer, description: "how many voters may fail before nothing can be written"}
        voters: {type: integer}
        leader: {type: string}
        servers:
          type: array
          items:
            $ref: '#/components/schemas/ServerHealth'
        warnings:
          type: array
          description: "what an operator should know and what harms nothing yet"
          items: {type: string}
    ServerHealth:
      type: object
      properties:
        id: {type: string}
        name: {type: string}
        cluster_addr: {type: string}
        version: {type: string}
        role: {type: string, enum: [leader, follower]}
        voter: {type: boolean}
        alive: {type: boolean}
        healthy: {type: boolean}
        leaving: {type: boolean}
        stable_since: {type: string, format: date-time}
        last_contact_ms: {type: integer, description: "-1: unknown"}
        last_index: {type: integer}
        lag: {type: integer}
        silent_ms: {type: integer}
        reason: {type: string}
    Member:
      type: object
      properties:
        name: {type: string}
        id: {type: string}
        role: {type: string, enum: [leader, follower, candidate]}
        voter: {type: boolean}
        alive: {type: boolean}
        http_addr: {type: string}
        cluster_addr: {type: string}
        version: {type: string}
        term: {type: integer}
        applied_index: {type: integer}
        commit_index: {type: integer}
        digest: {type: string}
        digest_index: {type: integer}
        last_contact_ms: {type: integer}
        security: {type: string, enum: [accept, send, require], description: "how the node talks to the others; absent: in plain text"}
        gossip_keys:
          type: array
          description: "fingerprints of its gossip keys, the one that it sends with first"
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
        storage:
          type: object
          properties:
            status: {type: string, enum: [ok, error]}
            message: {type: string}
            details: {$ref: '#/components/schemas/EtcdDetails'}
    EtcdDetails:
      type: object
      description: What a node over etcd (`storage.type` etcd) knows of itself and of etcd; absent with other drivers.
      required: [applied_index, digest, digest_index, last_contact_ms, etcd]
      properties:
        applied_index: {type: integer, description: Index that the node's copy shows}
        digest: {type: string, description: Digest of the state at `digest_index`}
        digest_index: {type: integer}
        last_contact_ms: {type: integer, description: 'Time since etcd answered; negative before it ever did'}
        etcd:
          type: array
          nullable: true
          description: The servers behind the endpoints as they were asked last; null before they were
          items: {$ref: '#/components/schemas/EtcdServer'}
        rejected:
          type: array
          description: Keys under which an earlier package manager wrote what this node could not take over
          items:
            type: object
            required: [key, reason]
            properties:
              key: {type: string, example: packages/shop}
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
        alarms: {type: array, items: {type: string}, description: 'What the server says is wrong, as NOSPACE'}
        error: {type: string, description: Why it did not answer}
    Ready:
      type: object
      properties:
        ready: {type: boolean}
        reason: {type: string}
        node: {type: string}
        role: {type: string}
        applied_index: {type: integer}
