using System.Text.Json;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Cluster.Controller;
using Buoy.Control;

namespace Buoy.Simulation.Cluster;

/// <summary>
/// A person at the shell: changes the configuration, puts nodes aside, stops daemons; and remembers what was promised.
/// </summary>
internal sealed class Operator(ClusterWorld world)
{
    private const string Preference = "cli-prefer-" + ClusterSetup.Address1;

    private readonly Dictionary<long, int> _asked = [];
    private readonly SortedSet<int> _promised = [];
    private long? _movedAt;
    private string _lastOutput = "";
    private long _requests;
    private int _changes;

    /// <summary>Changes of the configuration that a daemon said are made.</summary>
    public int Promised => _promised.Count;

    /// <summary>Changes the configuration on a node.</summary>
    public void Change(Machine at)
    {
        int n = ++_changes;
        string set = $"<cluster_property_set id=\"{Id(n)}\"><nvpair id=\"{Id(n)}-a\" name=\"note-{n}\" value=\"{n}\"/>"
            + "</cluster_property_set>";
        _asked[Apply(at, new CibOperation(CibOperationKind.Create, "crm_config", Xml: set))] = n;
    }

    /// <summary>crm node standby, or online.</summary>
    public void SetAside(Machine at, Machine node, bool aside)
    {
        world.Tell(node.Name, aside ? "is put in STANDBY" : "is put online");
        node.IsAside = aside;
        string set = $"nodes-{node.Id}";
        _ = Apply(at, new CibOperation(CibOperationKind.Modify, "nodes", AllowCreate: true, Xml:
            $"<node id=\"{node.Id}\" uname=\"{node.Name}\"><instance_attributes id=\"{set}\">"
            + $"<nvpair id=\"{set}-standby\" name=\"standby\" value=\"{(aside ? "on" : "off")}\"/>"
            + "</instance_attributes></node>"));
    }

    /// <summary>
    /// A node's configuration puts a machine in standby: where two halves were configured apart, the newer one holds.
    /// </summary>
    public bool IsPutAside(Machine machine) => world.Machines.Any(m => m.Daemon is { } daemon
        && daemon.Controller.Cib.Descendants("nvpair").Any(p => (string?)p.Attribute("value") == "on"
            && (string?)p.Attribute("id") == $"nodes-{machine.Id}-standby"));

    /// <summary>crm resource move; to nobody: crm resource clear.</summary>
    public void Move(Machine at, Machine? to)
    {
        world.Tell(at.Name, to is null ? "the move is CLEARED" : $"{ClusterSetup.Address1} is MOVED to {to.Name}");
        _movedAt = world.Now;
        _ = Apply(at, to is null
            ? new CibOperation(CibOperationKind.Delete, "constraints", Xml: $"<rsc_location id=\"{Preference}\"/>")
            : new CibOperation(CibOperationKind.Modify, "constraints", AllowCreate: true, Xml: "<rsc_location "
                + $"id=\"{Preference}\" rsc=\"{ClusterSetup.Address1}\" node=\"{to.Name}\" score=\"INFINITY\"/>"));
    }

    /// <summary>A node's configuration wants the address on another machine, or a move was changed just now.</summary>
    public bool IsMovedFrom(Machine machine, int withinMs) => world.Now - _movedAt <= withinMs
        || world.Machines.Any(m => m.Daemon is { } daemon && daemon.Controller.Cib.Descendants("rsc_location")
            .Any(l => (string?)l.Attribute("node") != machine.Name));

    /// <summary>Its own configuration has a move to this machine.</summary>
    public static bool IsMovedTo(Machine machine) => machine.Daemon?.Controller.Cib.Descendants("rsc_location")
        .Any(l => (string?)l.Attribute("node") == machine.Name) == true;

    /// <summary>A disk is lost. A promise rests on most disks, so what another disk lacks is one no longer.</summary>
    public void OnDiskLost(Machine machine)
    {
        foreach (var other in world.Machines.Where(m => m != machine))
        {
            _promised.ExceptWith([.. Missing(XElement.Parse(other.Cib))]);
        }
    }

    /// <summary>Stops a node's daemon in order: what it runs goes elsewhere first.</summary>
    public void Stop(Machine machine)
    {
        world.Tell(machine.Name, "its daemon is told to STOP");
        machine.NoteTrouble();
        machine.Daemon!.IsStopping = true;
        machine.Daemon.After(0, () => machine.Daemon?.Feed(new ShutdownAsked()));
    }

    /// <summary>What <c>buoy history</c> gets from a node.</summary>
    public List<FailoverRecord> History(Machine at)
    {
        at.Daemon!.Feed(new ControlAsked(
            ++_requests, new ControlRequest(ControlCommand.History, new Dictionary<string, string>(), null)));
        return JsonSerializer.Deserialize(_lastOutput, ControlJson.Default.ListFailoverRecord)!;
    }

    /// <summary>A daemon answers. What a node without quorum says binds nobody else.</summary>
    public void OnAnswer(SimulatedDaemon daemon, long request, ControlResponse response)
    {
        _lastOutput = response.Output;
        if (_asked.Remove(request, out int change) && response.Status == ControlStatus.Ok
            && daemon.QuorateSince is not null)
        {
            _promised.Add(change);
        }
    }

    /// <summary>Changes that were promised and are not there.</summary>
    public IEnumerable<int> Missing(XElement cib) => _promised.Where(n =>
        !cib.Descendants("cluster_property_set").Any(s => (string?)s.Attribute("id") == Id(n)));

    private static string Id(int change) => $"change-{change}";

    private long Apply(Machine at, CibOperation operation)
    {
        long id = ++_requests;
        string body = JsonSerializer.Serialize([operation], CibJson.Default.ListCibOperation);
        at.Daemon!.After(0, () => at.Daemon?.Feed(new ControlAsked(id,
            new ControlRequest(ControlCommand.CibApply, new Dictionary<string, string>(), body))));
        return id;
    }
}
