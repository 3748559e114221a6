# Alerts for Prometheus on the metrics of buoy-metrics.service (rule_files in prometheus.yml). Every node tells what it knows of
# all nodes, hence "max by". Give each cluster a job of its own.
groups:
  - name: buoy
    rules:
      - alert: BuoyDown
        expr: buoy_up == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "No cluster daemon runs on {{ $labels.instance }}"
          description: "The service goes on where another node has it. systemctl status buoy says why."
      - alert: BuoyClusterDown
        expr: count by (job) (last_over_time(buoy_up[1d])) and on (job) up unless on (job) buoy_up == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.job }} responds with a running cluster daemon"
          description: "The floating IPs may be down. Check the machines, then systemctl status buoy buoy-metrics."
      - alert: BuoyStatusCritical
        expr: max by (job) (buoy_status) == 2
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "buoy status is CRITICAL in {{ $labels.job }}"
          description: "Clients may fail. buoy status names the cause, and what to do."
      - alert: BuoyStatusWarning
        expr: max by (job, reason) (buoy_problems) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "buoy status has not been OK for ten minutes: {{ $labels.reason }}"
          description: "buoy status names the cause, and what to do."
      - alert: BuoyWitnessLost
        expr: min by (job, node) (buoy_witness_reachable) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} does not reach the witness"
          description: "buoy status says what the loss of a node would mean now."
      - alert: BuoyCertificateEnding
        expr: max by (job, reason) (buoy_problems{reason=~"certificate_expiring|renewal_fails"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A certificate is near its end, or its renewal fails"
          description: "buoy status names the file."
      - alert: BuoyCertificateInvalid
        expr: max by (job) (buoy_problems{reason="certificate_invalid"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Clients get a certificate that is not valid"
          description: "buoy status names the file."
      - alert: BuoySchedulerFails
        expr: max by (job) (buoy_scheduler_fails) == 1
        labels: {severity: critical}
        annotations:
          summary: "The scheduler fails on the configuration, so nothing fails over"
          description: "buoy status has the reason. Undo the last change with cibadmin."
      - alert: BuoyFault
        expr: time() - max by (job, node, part) (buoy_last_fault_timestamp_seconds) < 600
        labels: {severity: warning}
        annotations:
          summary: "Buoy had a fault on {{ $labels.node }}, in {{ $labels.part }}"
          description: "buoy status has the reason. buoy report on that node collects what a bug report needs."
      - alert: BuoyPartOff
        expr: max by (job, node, part) (buoy_part_off{part!="scheduler"}) == 1
        labels: {severity: warning}
        annotations:
          summary: "A fault has switched {{ $labels.part }} off on {{ $labels.node }}"
          description: "On that node: buoy report, then systemctl restart buoy."
      - alert: BuoyAddressWithoutHolder
        expr: sum by (job, resource) (max by (job, resource, node) (buoy_address_held)) == 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "Nobody answers for {{ $labels.resource }}"
          description: "crm status names the reason under Failed Resource Actions; buoy explain {{ $labels.resource }} tells more."
      - alert: BuoyProbeFails
        expr: max by (job, url, address) (buoy_probe_success) == 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "The probe {{ $labels.url }} fails on all nodes"
          description: "buoy status says what it expected, what came, and since when."
      - alert: BuoyProbeFailsOnNode
        expr: max by (job, url, address, node) (buoy_probe_success) == 0 and on (job, url, address) buoy_probe_success == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The probe {{ $labels.url }} fails on {{ $labels.node }}"
          description: "It passes on another node, but clients may fail. buoy status says what came."
      - alert: BuoyClientsFail
        expr: max by (job, address, port, step) (buoy_clients_failing) == 1
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "Clients of {{ $labels.address }}, port {{ $labels.port }}, are {{ $labels.step }}"
          description: "This is counted on real clients. buoy status says where to look."
      - alert: BuoyBackendMissed
        expr: max by (job, backend) (buoy_backend_missed) == 1
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "Clients ask for backend {{ $labels.backend }}, which has no server up"
          description: "buoy top has the result of each server's check."
      - alert: BuoyServiceDown
        expr: max by (job, resource, node) (buoy_node_lacks{kind="service"}) == 1 and on (job, resource, node) buoy_address_held == 1
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "The service of {{ $labels.resource }} fails its check on the active node {{ $labels.node }}"
          description: "Clients are not served. buoy status names the check."
      - alert: BuoyAddressConflict
        expr: max by (job, address) (buoy_address_conflict) == 1
        labels: {severity: warning}
        annotations:
          summary: "Another host uses {{ $labels.address }}"
          description: "It may get some of the clients. buoy status names its MAC address."
      - alert: BuoyAddressWithTwoHolders
        expr: sum by (job, resource) (max by (job, resource, node) (buoy_address_held)) > 1 unless on (job, resource) buoy_address_cloned
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "Two nodes answer for {{ $labels.resource }}"
          description: "They cannot see each other. Stop the cluster on one of them (systemctl stop buoy), then mend the network."
      - alert: BuoyCannotTakeOver
        expr: min by (job, node) (buoy_node_can_take_over) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node }} could not take over now"
          description: "Losing the other node would stop the service. buoy status names the reason."
      - alert: BuoyNodeImpaired
        expr: max by (job, node, kind) (buoy_node_lacks{kind!="start"}) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} lacks something for serving: {{ $labels.kind }}"
          description: "Clients may not be served if this is the active node. crm status names the reason."
      - alert: BuoyConfigurationConflict
        expr: max by (job) (buoy_configuration_conflicts) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A configuration change is not in effect"
          description: "It lost against another when the nodes met again. crm cluster conflicts shows it."
      - alert: BuoyFilesDiffer
        expr: max by (job, node, file) (buoy_file_differs) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.file }} differs on {{ $labels.node }}"
          description: "A failover would change the service. buoy diff shows how, and buoy apply makes the nodes equal."
      - alert: BuoyNotReplicated
        expr: max by (job, node, kind) (buoy_replication_problem) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} does not share the balancer's state ({{ $labels.kind }})"
          description: "An edit is not committed, or a failover would change the service. crm status names the reason."
      - alert: BuoyNoQuorum
        expr: buoy_quorate == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no quorum"
          description: "It does not see enough other nodes: corosync-quorumtool -s lists who is there."
      - alert: BuoyLinkDown
        expr: buoy_link_up == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A link of the ring is down on {{ $labels.instance }}"
          description: "The other links carry on. corosync-cfgtool -s shows which one it is."
      - alert: BuoyUnprotectedConnections
        # Connections in HTTP mode are never protected, and the setting leaves some backends out. Those do not count.
        expr: sum by (job, address) (max by (job, address, reason) (buoy_unprotected_connections{reason!~"terminated|not_kubernetes|address_matters"})) > 0.5 * max by (job, address) (buoy_open_connections) and max by (job, address) (buoy_open_connections) > 20
        for: 10m
        labels: {severity: info}
        annotations:
          summary: "Most connections of {{ $labels.address }} would end with their node"
          description: "crm status gives the reasons. See What is not protected in protection.md."
      - alert: BuoyFailsAgainAndAgain
        expr: increase(buoy_failovers_total[1h]) > 3
        labels: {severity: warning}
        annotations:
          summary: "More than three failovers in an hour"
          description: "buoy history lists them step by step."
      - alert: BuoyForeignListener
        expr: max by (job, node, resource) (buoy_foreign_listener) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Another process listens on the ports of {{ $labels.resource }} on {{ $labels.node }}"
          description: "It takes a share of the clients. buoy status names it."
