# A cluster of three nodes. lib/docs/deploy/deployment.md says how to create its image and its
# Secret.
apiVersion: v1
kind: Service
metadata:
  name: shardbus-nodes
spec:
  # The seeds: one DNS record for each pod. A node becomes ready only after it has found the others.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: shardbus}
  ports:
    - {name: client, port: 7400}
    - {name: peer, port: 7401}
    - {name: gossip, port: 7402}
    - {name: http, port: 9400}
---
apiVersion: v1
kind: Service
metadata:
  name: shardbus
spec:
  # For clients and workers: ready nodes only.
  selector: {app.kubernetes.io/name: shardbus}
  ports:
    - {name: client, port: 7400}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: shardbus
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: shardbus}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: shardbus
spec:
  serviceName: shardbus-nodes
  replicas: 3
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: {app.kubernetes.io/name: shardbus}
  template:
    metadata:
      labels: {app.kubernetes.io/name: shardbus}
    spec:
      # Above leave_timeout, which is 30 s in the packaged configuration.
      terminationGracePeriodSeconds: 45
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        runAsGroup: 7400
        fsGroup: 7400
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: shardbus}
      containers:
        - name: shardbusd
          image: registry.example/shardbus:0.4.0
          command:
            - /bin/sh
            - -c
            # Only pod 0 may bootstrap, and does so only if it finds no running cluster.
            - |
              case "$POD_NAME" in *-0) bootstrap=true ;; *) bootstrap=false ;; esac
              exec shardbusd --config /etc/shardbus/shardbusd.toml --audit-log "" \
                --name "$POD_NAME" --listen 0.0.0.0:7400 --advertise "$POD_IP" \
                --seeds "dns://shardbus-nodes.$POD_NAMESPACE.svc:7400" --bootstrap "$bootstrap" \
                --http-listen 0.0.0.0:9400
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: SHARDBUS_STORE
              valueFrom: {secretKeyRef: {name: shardbus-store, key: url, optional: true}}
            # 768 MiB: refuse new work before the memory limit below kills the node.
            - name: SHARDBUS_MAX_MEMORY_BYTES
              value: "805306368"
          ports:
            - {name: client, containerPort: 7400}
            - {name: peer, containerPort: 7401}
            - {name: gossip, containerPort: 7402}
            - {name: http, containerPort: 9400}
          startupProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 30
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            timeoutSeconds: 5
          # No CPU limit: a throttled node can be taken for a failed one.
          resources:
            requests: {cpu: 500m, memory: 1Gi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: keys, mountPath: /etc/shardbus/keys, readOnly: true}
            - {name: sorting, mountPath: /tmp}
      volumes:
        - name: keys
          secret:
            secretName: shardbus-keys
            defaultMode: 0440
        - {name: sorting, emptyDir: {}}  # for large sorted queries
