# Archives every write of the nodes in kubernetes.yml, for a week. docs/operating/kubernetes.md has the steps.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: dkvs-archive
spec:
  accessModes: [ReadWriteOnce]
  resources:
    # The need grows with the rate of writes: see docs/operating/backup.md.
    requests: { storage: 50Gi }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: dkvs-archive
spec:
  replicas: 1
  # Only one process can write an archive.
  strategy: { type: Recreate }
  selector:
    matchLabels: { app: dkvs-archive }
  template:
    metadata:
      labels: { app: dkvs-archive }
    spec:
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: archive
          image: dkvs
          command: [dkvs, backup, --follow, /data/archive, --keep, 7d]
          env:
            - { name: DKVS_CONNECT, value: "dkvs-0.dkvs:7001,dkvs-1.dkvs:7001,dkvs-2.dkvs:7001" }
            - { name: DKVS_TLS_CA, value: "/secrets/ca.pem" }
            - { name: DKVS_USER, value: "backup" }
            - { name: DKVS_PASSWORD_FILE, value: "/secrets/backup-password" }
          resources:
            requests: { cpu: 100m, memory: 512Mi }
            limits: { memory: 2560Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: archive, mountPath: /data }
            - { name: secrets, mountPath: /secrets, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: archive
          persistentVolumeClaim: { claimName: dkvs-archive }
        - name: secrets
          secret: { secretName: dkvs-archive, defaultMode: 0440 }
        - name: tmp
          emptyDir: {}
