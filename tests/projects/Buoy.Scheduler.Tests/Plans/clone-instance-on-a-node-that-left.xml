<cib epoch="10" num_updates="1" admin_epoch="0" validate-with="pacemaker-3.0" crm_feature_set="3.0.1" have-quorum="1" dc-uuid="dom0-01" cib-last-written="Fri Jul 13 13:51:08 2012">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-fencing-enabled" name="fencing-enabled" value="false" />
        <nvpair id="pair-mutant-1" name="shutdown-lock" value="true" />
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="dom0-02" uname="dom0-02" type="member" />
      <node id="dom0-01" uname="dom0-01" type="member" />
    </nodes>
    <resources>
      <clone id="clone-dom0-iscsi1">
        <meta_attributes id="clone-dom0-iscsi1-meta_attributes">
          <nvpair id="clone-dom0-iscsi1-meta_attributes-globally-unique" name="globally-unique" value="false" />
        </meta_attributes>
        <group id="dom0-iscsi1">
          <primitive class="ocf" id="dom0-iscsi1-cnx1" provider="heartbeat" type="iscsi" />
        </group>
      </clone>
    </resources>
    <constraints />
  </configuration>
  <status>
    <node_state id="dom0-01" uname="dom0-01" ha="active" in_ccm="false" crmd="offline" join="down" expected="down" crm-debug-origin="do_update_resource" shutdown="0">
      <lrm id="dom0-01">
        <lrm_resources>
          <lrm_resource id="dom0-iscsi1-cnx1:1" type="iscsi" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="dom0-iscsi1-cnx1:1_start_0" operation="start" crm-debug-origin="do_update_resource" crm_feature_set="3.0.1" transition-key="11:4:0:eca0d518-de25-4e58-ba91-7de284a0e5f5" transition-magic="0:0;11:4:0:eca0d518-de25-4e58-ba91-7de284a0e5f5" call-id="4" rc-code="0" op-status="0" interval="0" last-run="1248093174" last-rc-change="1248093174" exec-time="770" queue-time="0" op-digest="33696273c5e137cb77f7b1422d884b1b" on_node="dom0-01" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="dom0-02" uname="dom0-02" ha="active" in_ccm="true" crmd="online" join="member" expected="member" crm-debug-origin="do_update_resource" shutdown="0">
      <lrm id="dom0-02">
        <lrm_resources>
          <lrm_resource id="dom0-iscsi1-cnx1:0" type="iscsi" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="dom0-iscsi1-cnx1:0_start_0" operation="start" crm-debug-origin="do_update_resource" crm_feature_set="3.0.1" transition-key="6:4:0:eca0d518-de25-4e58-ba91-7de284a0e5f5" transition-magic="0:0;6:4:0:eca0d518-de25-4e58-ba91-7de284a0e5f5" call-id="4" rc-code="0" op-status="0" interval="0" last-run="1248093174" last-rc-change="1248093174" exec-time="770" queue-time="0" op-digest="812ddd2b51a711e6ef9f7dd81d30146f" on_node="dom0-02" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
