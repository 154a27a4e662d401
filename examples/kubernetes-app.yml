# A Redis program with the gateway as its sidecar, for the nodes of kubernetes.yml. It needs Kubernetes 1.29 or
# newer. docs/operating/kubernetes.md has the steps.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: dkvs-app
spec:
  replicas: 1
  selector:
    matchLabels: { app: dkvs-app }
  template:
    metadata:
      labels: { app: dkvs-app }
    spec:
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      initContainers:
        - name: gateway
          image: dkvs
          # This makes it a sidecar: it starts before the program, and stops after it.
          restartPolicy: Always
          command: [dkvs, gateway]
          args:
            # Replace "default" by the namespace of the nodes.
            - --connect=dkvs-0.dkvs.default.svc:7001,dkvs-1.dkvs.default.svc:7001,dkvs-2.dkvs.default.svc:7001
            - --tls-ca=/secrets/ca.pem
            - --listen=127.0.0.1:6379
            - --http=0.0.0.0:7101
          ports:
            - { name: gateway-http, containerPort: 7101 }
          # There is no readiness probe: every election would take all pods of the program out of their Service.
          startupProbe:
            httpGet: { path: /health/live, port: 7101 }
            periodSeconds: 1
            failureThreshold: 60
          livenessProbe:
            httpGet: { path: /health/live, port: 7101 }
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests: { cpu: 100m, memory: 128Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: secrets, mountPath: /secrets, readOnly: true }
      containers:
        # Put your own program here. This one increments a counter every second, and prints it.
        - name: program
          image: docker.io/library/redis:8
          command: [sh, -c, 'exec redis-cli -u "$REDIS_URL" --no-auth-warning -r -1 -i 1 incr visits']
          env:
            - name: REDIS_URL
              valueFrom: { secretKeyRef: { name: dkvs-app, key: app-url } }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
      volumes:
        - name: secrets
          secret:
            secretName: dkvs-app
            items:
              - { key: ca.pem, path: ca.pem }
