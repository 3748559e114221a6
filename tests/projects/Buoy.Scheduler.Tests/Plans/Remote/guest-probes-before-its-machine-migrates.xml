<cib epoch="10" num_updates="1" admin_epoch="0" validate-with="pacemaker-3.0" crm_feature_set="3.0.1" have-quorum="1" dc-uuid="dom0-01" cib-last-written="Fri Jul 13 13:51:09 2012">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-fencing-enabled" name="fencing-enabled" value="false" />
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="dom0-02" uname="dom0-02" type="member">
        <instance_attributes id="nodes-dom0-02">
          <nvpair id="standby-dom0-02" name="standby" value="true" />
        </instance_attributes>
      </node>
      <node id="dom0-01" uname="dom0-01" type="member" />
    </nodes>
    <resources>
      <primitive class="ocf" id="domU-test01" provider="heartbeat" type="Xen">
        <meta_attributes id="domU-test01-meta_attributes">
          <nvpair id="domU-test01-meta_attributes-allow-migrate" name="allow-migrate" value="true" />
          <nvpair id="pair-mutant-0" name="remote-node" value="guest-mutant" />
        </meta_attributes>
      </primitive>
    </resources>
    <constraints />
  </configuration>
  <status>
    <node_state id="dom0-01" uname="dom0-01" ha="active" in_ccm="true" crmd="online" join="member" expected="member" crm-debug-origin="do_update_resource" shutdown="0">
      <lrm id="dom0-01">
        <lrm_resources>
          <lrm_resource id="domU-test01" type="Xen" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="domU-test01_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.0.1" transition-key="7:3:7:eca0d518-de25-4e58-ba91-7de284a0e5f5" transition-magic="0:7;7:3:7:eca0d518-de25-4e58-ba91-7de284a0e5f5" call-id="2" rc-code="7" op-status="0" interval="0" last-run="1248093172" last-rc-change="1248093172" exec-time="1120" queue-time="0" op-digest="b6fffcd63f72086901e748044ca804e9" on_node="dom0-01" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="dom0-02" uname="dom0-02" ha="active" in_ccm="true" crmd="online" join="member" expected="member" crm-debug-origin="do_update_resource" shutdown="0">
      <lrm id="dom0-02">
        <lrm_resources>
          <lrm_resource id="domU-test01" type="Xen" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="domU-test01_start_0" operation="start" crm-debug-origin="do_update_resource" crm_feature_set="3.0.1" transition-key="5:4:0:eca0d518-de25-4e58-ba91-7de284a0e5f5" transition-magic="0:0;5:4:0:eca0d518-de25-4e58-ba91-7de284a0e5f5" call-id="5" rc-code="0" op-status="0" interval="0" last-run="1248093175" last-rc-change="1248093175" exec-time="4710" queue-time="0" op-digest="b6fffcd63f72086901e748044ca804e9" on_node="dom0-02" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
