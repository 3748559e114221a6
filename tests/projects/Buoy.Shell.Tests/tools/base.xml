<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="7" num_updates="3" admin_epoch="0" cib-last-written="Tue Nov 14 22:13:20 2023" update-origin="node-a" update-client="cibadmin" update-user="root" have-quorum="1" dc-uuid="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-have-watchdog" name="have-watchdog" value="false" />
        <nvpair id="cib-bootstrap-options-dc-version" name="dc-version" value="2.1.5-a3f44794f94" />
        <nvpair id="cib-bootstrap-options-cluster-infrastructure" name="cluster-infrastructure" value="corosync" />
        <nvpair id="cib-bootstrap-options-cluster-name" name="cluster-name" value="three" />
        <nvpair id="cib-bootstrap-options-stonith-enabled" name="stonith-enabled" value="true" />
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="node-a">
        <instance_attributes id="nodes-1">
          <nvpair id="nodes-1-site" name="site" value="east" />
        </instance_attributes>
        <utilization id="nodes-1-utilization">
          <nvpair id="nodes-1-utilization-cpu" name="cpu" value="8" />
        </utilization>
      </node>
      <node id="2" uname="node-b" />
      <node id="3" uname="node-c">
        <instance_attributes id="nodes-3">
          <nvpair id="nodes-3-standby" name="standby" value="on" />
        </instance_attributes>
      </node>
    </nodes>
    <resources>
      <primitive id="vip" class="ocf" provider="heartbeat" type="IPaddr2">
        <instance_attributes id="vip-instance_attributes">
          <nvpair id="vip-instance_attributes-ip" name="ip" value="192.0.2.10" />
        </instance_attributes>
        <operations>
          <op id="vip-monitor-10s" name="monitor" interval="10s" />
        </operations>
        <utilization id="vip-utilization">
          <nvpair id="vip-utilization-cpu" name="cpu" value="1" />
        </utilization>
      </primitive>
      <group id="web">
        <primitive id="web1" class="ocf" provider="pacemaker" type="Dummy">
          <operations>
            <op id="web1-monitor-30s" name="monitor" interval="30s" />
          </operations>
        </primitive>
        <primitive id="web2" class="ocf" provider="pacemaker" type="Dummy" />
      </group>
      <primitive id="spare" class="ocf" provider="pacemaker" type="Dummy">
        <meta_attributes id="spare-meta_attributes">
          <nvpair id="spare-meta_attributes-target-role" name="target-role" value="Started" />
        </meta_attributes>
        <operations>
          <op id="spare-monitor-10s" name="monitor" interval="10s" />
        </operations>
      </primitive>
      <primitive id="off" class="ocf" provider="pacemaker" type="Dummy">
        <meta_attributes id="off-meta_attributes">
          <nvpair id="off-meta_attributes-target-role" name="target-role" value="Stopped" />
        </meta_attributes>
      </primitive>
      <clone id="pings">
        <primitive id="ping" class="ocf" provider="pacemaker" type="ping">
          <instance_attributes id="ping-instance_attributes">
            <nvpair id="ping-instance_attributes-host_list" name="host_list" value="192.0.2.1" />
          </instance_attributes>
        </primitive>
      </clone>
      <clone id="dbs">
        <meta_attributes id="dbs-meta_attributes">
          <nvpair id="dbs-meta_attributes-promotable" name="promotable" value="true" />
        </meta_attributes>
        <primitive id="db" class="ocf" provider="pacemaker" type="Stateful">
          <operations>
            <op id="db-monitor-10s" name="monitor" interval="10s" role="Promoted" />
            <op id="db-monitor-11s" name="monitor" interval="11s" role="Unpromoted" />
          </operations>
        </primitive>
      </clone>
      <primitive id="fence-b" class="stonith" type="fence_dummy" />
    </resources>
    <constraints>
      <rsc_location id="vip-on-a" rsc="vip" node="node-a" score="100" />
      <rsc_colocation id="web-with-vip" rsc="web" with-rsc="vip" score="INFINITY" />
      <rsc_order id="vip-first" first="vip" then="web" kind="Mandatory" />
      <rsc_location id="vip-office" rsc="vip">
        <rule id="vip-office-rule" score="50" boolean-op="and">
          <expression id="vip-office-expr" attribute="site" operation="eq" value="east" />
          <date_expression id="vip-office-date" operation="lt" end="2020-01-01" />
        </rule>
      </rsc_location>
      <rsc_ticket id="spare-ticket" rsc="spare" ticket="ticketA" loss-policy="stop" />
    </constraints>
    <op_defaults>
      <meta_attributes id="op-options">
        <nvpair id="op-options-timeout" name="timeout" value="40s" />
      </meta_attributes>
    </op_defaults>
    <rsc_defaults>
      <meta_attributes id="rsc-options">
        <nvpair id="rsc-options-resource-stickiness" name="resource-stickiness" value="1" />
      </meta_attributes>
    </rsc_defaults>
  </configuration>
  <status>
    <node_state id="1" uname="node-a" in_ccm="true" crmd="online" crm-debug-origin="do_state_transition" join="member" expected="member">
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="vip" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="vip_last_0" operation_key="vip_start_0" operation="start" crm-debug-origin="build_active_RAs" crm_feature_set="3.16.1" transition-key="10:1:0:11111111-2222-3333-4444-555555555555" transition-magic="0:0;10:1:0:11111111-2222-3333-4444-555555555555" exit-reason="" on_node="node-a" call-id="10" rc-code="0" op-status="0" interval="0" last-rc-change="1700000010" exec-time="110" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
            <lrm_rsc_op id="vip_monitor_10000" operation_key="vip_monitor_10000" operation="monitor" crm-debug-origin="build_active_RAs" crm_feature_set="3.16.1" transition-key="11:1:0:11111111-2222-3333-4444-555555555555" transition-magic="0:0;11:1:0:11111111-2222-3333-4444-555555555555" exit-reason="" on_node="node-a" call-id="11" rc-code="0" op-status="0" interval="10000" last-rc-change="1700000011" exec-time="111" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="web1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="web1_last_0" operation_key="web1_start_0" operation="start" crm-debug-origin="build_active_RAs" crm_feature_set="3.16.1" transition-key="12:1:0:11111111-2222-3333-4444-555555555555" transition-magic="0:0;12:1:0:11111111-2222-3333-4444-555555555555" exit-reason="" on_node="node-a" call-id="12" rc-code="0" op-status="0" interval="0" last-rc-change="1700000012" exec-time="112" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
            <lrm_rsc_op id="web1_monitor_30000" operation_key="web1_monitor_30000" operation="monitor" crm-debug-origin="build_active_RAs" crm_feature_set="3.16.1" transition-key="13:1:0:11111111-2222-3333-4444-555555555555" transition-magic="0:0;13:1:0:11111111-2222-3333-4444-555555555555" exit-reason="" on_node="node-a" call-id="13" rc-code="0" op-status="0" interval="30000" last-rc-change="1700000013" exec-time="113" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="web2" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="web2_last_0" operation_key="web2_start_0" operation="start" crm-debug-origin="build_active_RAs" crm_feature_set="3.16.1" transition-key="14:1:0:11111111-2222-3333-4444-555555555555" transition-magic="0:0;14:1:0:11111111-2222-3333-4444-555555555555" exit-reason="" on_node="node-a" call-id="14" rc-code="0" op-status="0" interval="0" last-rc-change="1700000014" exec-time="114" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="spare" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="spare_last_0" operation_key="spare_monitor_0" operation="monitor" crm-debug-origin="build_active_RAs" crm_feature_set="3.16.1" transition-key="5:1:7:11111111-2222-3333-4444-555555555555" transition-magic="0:7;5:1:7:11111111-2222-3333-4444-555555555555" exit-reason="" on_node="node-a" call-id="5" rc-code="7" op-status="0" interval="0" last-rc-change="1700000005" exec-time="15" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="ping" class="ocf" provider="pacemaker" type="ping">
            <lrm_rsc_op id="ping_last_0" operation_key="ping_start_0" operation="start" crm-debug-origin="build_active_RAs" crm_feature_set="3.16.1" transition-key="15:1:0:11111111-2222-3333-4444-555555555555" transition-magic="0:0;15:1:0:11111111-2222-3333-4444-555555555555" exit-reason="" on_node="node-a" call-id="15" rc-code="0" op-status="0" interval="0" last-rc-change="1700000015" exec-time="115" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="db" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="db_last_0" operation_key="db_promote_0" operation="promote" crm-debug-origin="build_active_RAs" crm_feature_set="3.16.1" transition-key="16:1:0:11111111-2222-3333-4444-555555555555" transition-magic="0:0;16:1:0:11111111-2222-3333-4444-555555555555" exit-reason="" on_node="node-a" call-id="16" rc-code="0" op-status="0" interval="0" last-rc-change="1700000016" exec-time="116" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
            <lrm_rsc_op id="db_monitor_10000" operation_key="db_monitor_10000" operation="monitor" crm-debug-origin="build_active_RAs" crm_feature_set="3.16.1" transition-key="17:1:8:11111111-2222-3333-4444-555555555555" transition-magic="0:8;17:1:8:11111111-2222-3333-4444-555555555555" exit-reason="" on_node="node-a" call-id="17" rc-code="8" op-status="0" interval="10000" last-rc-change="1700000017" exec-time="117" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="fence-b" class="stonith" type="fence_dummy">
            <lrm_rsc_op id="fence-b_last_0" operation_key="fence-b_start_0" operation="start" crm-debug-origin="build_active_RAs" crm_feature_set="3.16.1" transition-key="18:1:0:11111111-2222-3333-4444-555555555555" transition-magic="0:0;18:1:0:11111111-2222-3333-4444-555555555555" exit-reason="" on_node="node-a" call-id="18" rc-code="0" op-status="0" interval="0" last-rc-change="1700000018" exec-time="118" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
      <transient_attributes id="1">
        <instance_attributes id="status-1">
          <nvpair id="status-1-pingd" name="pingd" value="100" />
          <nvpair id="status-1-master-db" name="master-db" value="10" />
          <nvpair id="status-1-.feature-set" name="#feature-set" value="3.16.1" />
        </instance_attributes>
      </transient_attributes>
    </node_state>
    <node_state id="2" uname="node-b" in_ccm="true" crmd="online" crm-debug-origin="do_state_transition" join="member" expected="member">
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="vip" class="ocf" provider="heartbeat" type="IPaddr2">
            <lrm_rsc_op id="vip_last_0" operation_key="vip_monitor_0" operation="monitor" crm-debug-origin="build_active_RAs" crm_feature_set="3.16.1" transition-key="20:1:7:11111111-2222-3333-4444-555555555555" transition-magic="0:7;20:1:7:11111111-2222-3333-4444-555555555555" exit-reason="" on_node="node-b" call-id="20" rc-code="7" op-status="0" interval="0" last-rc-change="1700000020" exec-time="120" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="web1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="web1_last_0" operation_key="web1_monitor_0" operation="monitor" crm-debug-origin="build_active_RAs" crm_feature_set="3.16.1" transition-key="21:1:7:11111111-2222-3333-4444-555555555555" transition-magic="0:7;21:1:7:11111111-2222-3333-4444-555555555555" exit-reason="" on_node="node-b" call-id="21" rc-code="7" op-status="0" interval="0" last-rc-change="1700000021" exec-time="121" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="web2" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="web2_last_0" operation_key="web2_monitor_0" operation="monitor" crm-debug-origin="build_active_RAs" crm_feature_set="3.16.1" transition-key="22:1:7:11111111-2222-3333-4444-555555555555" transition-magic="0:7;22:1:7:11111111-2222-3333-4444-555555555555" exit-reason="" on_node="node-b" call-id="22" rc-code="7" op-status="0" interval="0" last-rc-change="1700000022" exec-time="122" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="spare" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="spare_last_0" operation_key="spare_start_0" operation="start" crm-debug-origin="build_active_RAs" crm_feature_set="3.16.1" transition-key="24:1:0:11111111-2222-3333-4444-555555555555" transition-magic="0:0;24:1:0:11111111-2222-3333-4444-555555555555" exit-reason="" on_node="node-b" call-id="24" rc-code="0" op-status="0" interval="0" last-rc-change="1700000024" exec-time="124" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
            <lrm_rsc_op id="spare_last_failure_0" operation_key="spare_monitor_10000" operation="monitor" crm-debug-origin="build_active_RAs" crm_feature_set="3.16.1" transition-key="25:1:0:11111111-2222-3333-4444-555555555555" transition-magic="0:1;25:1:0:11111111-2222-3333-4444-555555555555" exit-reason="it was not there" on_node="node-b" call-id="25" rc-code="1" op-status="0" interval="10000" last-rc-change="1700000025" exec-time="125" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="ping" class="ocf" provider="pacemaker" type="ping">
            <lrm_rsc_op id="ping_last_0" operation_key="ping_start_0" operation="start" crm-debug-origin="build_active_RAs" crm_feature_set="3.16.1" transition-key="26:1:0:11111111-2222-3333-4444-555555555555" transition-magic="0:0;26:1:0:11111111-2222-3333-4444-555555555555" exit-reason="" on_node="node-b" call-id="26" rc-code="0" op-status="0" interval="0" last-rc-change="1700000026" exec-time="126" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="db" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="db_last_0" operation_key="db_start_0" operation="start" crm-debug-origin="build_active_RAs" crm_feature_set="3.16.1" transition-key="27:1:0:11111111-2222-3333-4444-555555555555" transition-magic="0:0;27:1:0:11111111-2222-3333-4444-555555555555" exit-reason="" on_node="node-b" call-id="27" rc-code="0" op-status="0" interval="0" last-rc-change="1700000027" exec-time="127" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
      <transient_attributes id="2">
        <instance_attributes id="status-2">
          <nvpair id="status-2-pingd" name="pingd" value="100" />
          <nvpair id="status-2-master-db" name="master-db" value="5" />
          <nvpair id="status-2-fail-count-spare.monitor_10000" name="fail-count-spare#monitor_10000" value="2" />
          <nvpair id="status-2-last-failure-spare.monitor_10000" name="last-failure-spare#monitor_10000" value="1700000025" />
          <nvpair id="status-2-.feature-set" name="#feature-set" value="3.16.1" />
        </instance_attributes>
      </transient_attributes>
    </node_state>
    <node_state id="3" uname="node-c" in_ccm="false" crmd="offline" crm-debug-origin="do_state_transition" join="down" expected="down">
      <lrm id="3">
        <lrm_resources />
      </lrm>
      <transient_attributes id="3">
        <instance_attributes id="status-3" />
      </transient_attributes>
    </node_state>
    <tickets>
      <ticket_state id="ticketA" granted="true" last-granted="1700000000" />
    </tickets>
  </status>
</cib>
