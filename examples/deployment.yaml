# A Deployment for cache.js. A hand-over needs nothing special here: any rolling update strategy works, and the package
# reads the version from the pod's name.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: orders
spec:
  replicas: 8
  # If a pod needs more than a few seconds to start, stop an old one only when its successor is there:
  # strategy:
  #   rollingUpdate: { maxUnavailable: 0 }
  selector:
    matchLabels:
      app: orders
  template:
    metadata:
      labels:
        app: orders
    spec:
      # Must cover a preStop hook, handOver() (8 s), the longest handler call, onPartitionsRevoked and disconnect().
      terminationGracePeriodSeconds: 30
      # Keeps node from being PID 1, which ignores a SIGTERM until the application has a listener. If the pod's
      # containers must not see each other's processes, install tini instead: command: [tini, --, node, cache.js]
      shareProcessNamespace: true
      containers:
        - name: orders
          image: registry.example.com/orders:1
          # Node is started without npm or a shell, which would not pass SIGTERM on.
          command: [node, cache.js]
          env:
            - name: BROKERS
              value: kafka:9092
          # A new pod that waits for an old one to stop is ready, so the rollout goes on.
          readinessProbe:
            httpGet: { path: /ready, port: 8080 }
            periodSeconds: 2
          livenessProbe:
            httpGet: { path: /live, port: 8080 }
