# Three nodes on Kubernetes, with TLS and an administrator. docs/operating/kubernetes.md has the steps.
# kubernetes-app.yml adds a program with a gateway, and kubernetes-archive.yml the backups.
apiVersion: v1
kind: Service
metadata:
  name: dkvs
  labels: { app: dkvs }
spec:
  # Each pod gets a name of its own, such as dkvs-0.dkvs, before it is ready: the nodes need each other to
  # become ready.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: dkvs }
  ports:
    - { name: clients, port: 7001 }
    - { name: members, port: 17001 }
    - { name: http, port: 7100 }
---
# One address for clients without a gateway, in any namespace. It leads only to pods that are ready, but closes
# no connection to a dead machine, so its clients need a timeout.
apiVersion: v1
kind: Service
metadata:
  name: dkvs-clients
  labels: { app: dkvs }
spec:
  # Like a single Redis, a client's node then either works or doesn't, for all of its connections.
  sessionAffinity: ClientIP
  selector: { app: dkvs }
  ports:
    - { name: clients, port: 6379, targetPort: clients }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: dkvs
spec:
  # Draining machines evicts only one pod at a time.
  maxUnavailable: 1
  selector:
    matchLabels: { app: dkvs }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: dkvs
spec:
  serviceName: dkvs
  replicas: 3
  # By default, the second pod would start after the first one is ready, which needs the second one.
  podManagementPolicy: Parallel
  # With Parallel, a rolling update would delete a pod although another one is down, and lose the majority
  # (https://github.com/kubernetes/kubernetes/issues/96218). The manual has a loop that replaces the pods safely.
  updateStrategy: { type: OnDelete }
  selector:
    matchLabels: { app: dkvs }
  template:
    metadata:
      labels: { app: dkvs }
    spec:
      # The leadership is handed over before the pod ends.
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app: dkvs }
      containers:
        - name: dkvs
          image: dkvs
          args:
            - --name=$(POD_NAME)
            # For the first start. Once all nodes are ready, use the next three lines instead. Then a pod
            # whose volume is lost gets a new copy of the data, and more replicas join by themselves.
            - --cluster=dkvs-0=dkvs-0.dkvs:7001,dkvs-1=dkvs-1.dkvs:7001,dkvs-2=dkvs-2.dkvs:7001
            # - --join=dkvs-0.dkvs:7001,dkvs-1.dkvs:7001,dkvs-2.dkvs:7001
            # - --address=$(POD_NAME).dkvs:7001
            # - --replace=$(POD_NAME)
            - --data=/data/dkvs
            - --listen=0.0.0.0:7001
            - --follower=standalone
            - --announce=$(POD_NAME).dkvs.$(POD_NAMESPACE).svc:7001
            - --http=0.0.0.0:7100
            - --tls-ca=/secrets/ca.pem
            - --tls-cert=/secrets/node.pem
            - --tls-key=/secrets/node-key.pem
            - --peer-secret-file=/secrets/peer-secret
            - --admin-password-file=/secrets/admin-password
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
          ports:
            - { name: clients, containerPort: 7001 }
            - { name: members, containerPort: 17001 }
            - { name: http, containerPort: 7100 }
          startupProbe:
            httpGet: { path: /health/live, port: http, scheme: HTTPS }
            periodSeconds: 2
            failureThreshold: 150
          # The other checks fail without a majority, so Kubernetes would restart healthy nodes.
          livenessProbe:
            httpGet: { path: /health/live, port: http, scheme: HTTPS }
            timeoutSeconds: 5
            failureThreshold: 6
          # Ready means that the pod has the data and a vote, so that another one may be stopped.
          readinessProbe:
            httpGet: { path: /health/voter, port: http, scheme: HTTPS }
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            # Enough for 1 GiB of data.
            requests: { cpu: 500m, memory: 2560Mi }
            # The node reads this limit, and refuses more data before it would be killed. It leaves no
            # memory for "dkvs backup" or "dkvs history": run those in the pod of kubernetes-tools.yml.
            limits: { memory: 2560Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secrets, mountPath: /secrets, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: tmp
          emptyDir: {}
        - name: secrets
          secret: { secretName: dkvs, defaultMode: 0440 }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
