# Three controllers, 100 to 102.  All start at once: a new cluster begins when all of them are there.
apiVersion: v1
kind: Service
metadata:
  name: weir-controller
  labels: {app: weir, role: controller}
spec:
  clusterIP: None
  publishNotReadyAddresses: true    # they find each other before one of them is ready
  selector: {app: weir, role: controller}
  ports:
    - {name: controller, port: 9093}
    - {name: http, port: 9404}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: weir-controller
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: weir, role: controller}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: weir-controller
  labels: {app: weir, role: controller}
spec:
  serviceName: weir-controller
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: weir, role: controller}
  template:
    metadata:
      labels: {app: weir, role: controller}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "9404"}
    spec:
      terminationGracePeriodSeconds: 60
      securityContext: {runAsNonRoot: true, runAsUser: 10001, fsGroup: 10001, seccompProfile: {type: RuntimeDefault}}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: {matchLabels: {app: weir, role: controller}}
      containers:
        - name: controller
          image: weir
          command:
            - weir-controller
            - /usr/share/weir/controller.properties
            - --override=node.id=10$(INDEX)
            - --override=listeners=CONTROLLER://:9093    # DNS may not have the pod's name yet
            - --override=controller.quorum.voters=100@weir-controller-0.weir-controller:9093,101@weir-controller-1.weir-controller:9093,102@weir-controller-2.weir-controller:9093
            - --override=metadata.log.dir=/var/lib/weir/controller
            - --override=controller.http.listener=:9404
          env:
            - {name: INDEX, valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}}
          ports:
            - {name: controller, containerPort: 9093}
            - {name: http, containerPort: 9404}
          readinessProbe: {httpGet: {path: /readyz, port: http}, periodSeconds: 2}
          livenessProbe: {httpGet: {path: /livez, port: http}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          resources: {requests: {cpu: 100m, memory: 128Mi}}
          volumeMounts:
            - {name: data, mountPath: /var/lib/weir}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 5Gi}}
