# Merges the shards of ci/kubernetes/sweep.yaml into one sweep, and runs the gate on it. The Job fails if the gate does, and
# its log lists the reasons. It is not retried, because the same shards give the same verdict. The gate writes junit.xml,
# wrack.sarif and its other reports to the folder `gate` of the volume.
apiVersion: batch/v1
kind: Job
metadata:
  name: wrack-merge
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 3600
  template:
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      nodeSelector: { kubernetes.io/os: linux, kubernetes.io/arch: amd64 }
      containers:
        - name: merge
          image: registry.example/wrack:latest
          # A node must not run the image that an earlier build pushed under the same tag.
          imagePullPolicy: Always
          workingDir: /project
          command: ["bash", "ci/merge.sh"]
          envFrom:
            - configMapRef: { name: wrack-settings }
          # The gate reruns the failing seeds of a system. If all scenarios simulate designs, delete `securityContext`.
          securityContext: { privileged: true, runAsUser: 0 }
          resources:
            requests: { cpu: "1", memory: 4Gi }
            limits: { memory: 4Gi }
          volumeMounts:
            - { name: shards, mountPath: /shards }
      volumes:
        - name: shards
          persistentVolumeClaim:
            claimName: wrack-shards
