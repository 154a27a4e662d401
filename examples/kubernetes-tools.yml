# A pod for "dkvs backup", "history", "export" and "import", beside the nodes of kubernetes.yml. In a node's
# container, these commands would take that node's memory. docs/operating/kubernetes.md has the steps.
apiVersion: v1
kind: Pod
metadata:
  name: dkvs-tools
  # With the label of the nodes, the Services would send clients here.
  labels: { app: dkvs-tools }
spec:
  restartPolicy: Never
  terminationGracePeriodSeconds: 1
  securityContext:
    runAsNonRoot: true
    runAsUser: 1000
    runAsGroup: 1000
    fsGroup: 1000
    seccompProfile: { type: RuntimeDefault }
  containers:
    - name: tools
      image: dkvs
      command: [sleep, infinity]
      workingDir: /tmp
      env:
        - { name: DKVS_CONNECT, value: "dkvs-0.dkvs:7001,dkvs-1.dkvs:7001,dkvs-2.dkvs:7001" }
        - { name: DKVS_TLS_CA, value: "/secrets/ca.pem" }
        - { name: DKVS_USER, value: "admin" }
        - { name: DKVS_PASSWORD_FILE, value: "/secrets/admin-password" }
      resources:
        # The limit is that of a node, because "dkvs history" loads all data.
        requests: { memory: 512Mi }
        limits: { memory: 2560Mi }
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: { drop: [ALL] }
      volumeMounts:
        - { name: secrets, mountPath: /secrets, readOnly: true }
        # "dkvs history" and "dkvs restore -" keep a copy of the data here.
        - { name: tmp, mountPath: /tmp }
  volumes:
    - name: tmp
      emptyDir: {}
    - name: secrets
      secret:
        secretName: dkvs
        defaultMode: 0440
        items:
          - { key: ca.pem, path: ca.pem }
          - { key: admin-password, path: admin-password }
