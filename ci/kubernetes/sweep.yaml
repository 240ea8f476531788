# Runs a sweep as an Indexed Job. ci/kubernetes/run.sh starts it, waits for it, merges the shards and runs the gate.
#
# ci/kubernetes/Dockerfile builds the image. Set its name, the settings below and the parallelism; `completions`
# and SHARDS must be equal. A lost pod is replaced and continues its shard, which is on the volume. A build with
# other programs or scenarios replaces the shards.
#
# Running systems need a privileged container, which has root's rights on its node. Use nodes that you keep for tests, and a
# namespace that admits it:
#
#   kubectl label namespace NAME pod-security.kubernetes.io/enforce=privileged
#
# If all scenarios simulate designs, delete `securityContext`; 512Mi of memory is enough then.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: wrack-shards
spec:
  accessModes: [ReadWriteMany]
  resources:
    requests:
      storage: 10Gi
---
# The settings of both Jobs; ci/shard.sh and ci/merge.sh describe them. Paths are relative to the project in the image.
apiVersion: v1
kind: ConfigMap
metadata:
  name: wrack-settings
data:
  SCENARIOS: ""
  SYSTEM: ""
  # To search for a fixed time, leave SEEDS empty and set TIME_LIMIT, well below `activeDeadlineSeconds`.
  SEEDS: 0..10000
  TIME_LIMIT: ""
  POLICY: ci/gate.toml
  BASELINE: ""
  OUT: /shards/parts
  MERGED: /shards/merged
  REPORTS: /shards/gate
  JOBS: "1"
  WRACK_SNAPSHOT_MB: "1024"
---
apiVersion: batch/v1
kind: Job
metadata:
  name: wrack-sweep
spec:
  completionMode: Indexed
  completions: 8
  parallelism: 8
  backoffLimitPerIndex: 3
  maxFailedIndexes: 0
  activeDeadlineSeconds: 7200
  podFailurePolicy:
    rules:
      # Evicted or killed pods are replaced. Wrong input and bugs fail again, so they are not retried.
      - action: Ignore
        onPodConditions:
          - type: DisruptionTarget
            status: "True"
      - action: FailIndex
        onExitCodes:
          operator: In
          values: [64, 65, 70, 74]
  template:
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      nodeSelector: { kubernetes.io/os: linux, kubernetes.io/arch: amd64 }
      containers:
        - name: shard
          image: registry.example/wrack:latest
          # A node must not run the image that an earlier build pushed under the same tag.
          imagePullPolicy: Always
          workingDir: /project
          command: ["bash", "-c", "exec bash ci/shard.sh $((JOB_COMPLETION_INDEX + 1)) \"$SHARDS\""]
          env:
            - { name: SHARDS, value: "8" }
          envFrom:
            - configMapRef: { name: wrack-settings }
          securityContext: { privileged: true, runAsUser: 0 }
          # The disks of members and their snapshots are in memory.
          resources:
            requests: { cpu: "1", memory: 4Gi }
            limits: { memory: 4Gi }
          volumeMounts:
            - { name: shards, mountPath: /shards }
      volumes:
        - name: shards
          persistentVolumeClaim:
            claimName: wrack-shards
