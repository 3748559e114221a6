using System.Text.Json;
using System.Xml.XPath;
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
    private readonly Dictionary<long, Action<ControlResponse>> _awaited = [];
    private readonly SortedSet<int> _promised = [], _destroyed = [];
    private readonly Dictionary<int, int> _destroyedCopies = [];
    private long? _movedAt;
    private string _lastOutput = "";
    private long _requests;
    private int _changes;

    /// <summary>What became of the acknowledged changes.</summary>
    public SortedDictionary<string, int> Fates { get; } = new(StringComparer.Ordinal);

    /// <summary>Adds an object on a node.</summary>
    public void Change(Machine at) => Append(at, $"change-{_changes + 1}");

    /// <summary>
    /// Appends a mark to an option, if that is still as it was read. So a value names all changes that it builds on.
    /// </summary>
    public void Append(Machine at, string id)
    {
        int n = ++_changes;
        string? old = (string?)at.Daemon!.Controller.Cib.XPathSelectElement($"//nvpair[@name='{id}']")
            ?.Attribute("value");
        string pair = $"<nvpair id='{id}-a' name='{id}' value='{old}{Mark(n)}'/>";
        world.Tell(at.Name, $"sets {id} to {old}{Mark(n)}");
        _asked[Apply(at, old is null
            ? new CibOperation(CibOperationKind.Create, "crm_config",
                Xml: $"<cluster_property_set id='{id}'>{pair}</cluster_property_set>")
            : new CibOperation(CibOperationKind.Replace, XPath: $"//nvpair[@value='{old}']", Xml: pair))] = n;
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

    /// <summary>crm resource stop, for the floating IP.</summary>
    public void Disable(Machine at)
    {
        world.Tell(at.Name, $"{ClusterSetup.Address1} is STOPPED");
        _ = Apply(at, new CibOperation(CibOperationKind.Modify, "resources", Xml:
            $"<primitive id='{ClusterSetup.Address1}'><meta_attributes id='disabled'>"
            + "<nvpair id='disabled-role' name='target-role' value='Stopped'/></meta_attributes></primitive>"));
    }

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

    /// <summary>Nothing can keep a change whose last copy is destroyed.</summary>
    public void OnDiskLost(Machine machine)
    {
        foreach (int change in _asked.Values.Concat(_promised).Where(n => IsStored(machine, n)))
        {
            _destroyedCopies[change] = _destroyedCopies.GetValueOrDefault(change) + 1;
            if (!world.Machines.Any(m => m != machine && IsStored(m, change)))
            {
                _destroyed.Add(change);
            }
        }
    }

    /// <summary>Stops a node's daemon in order: what it runs goes elsewhere first.</summary>
    public void Stop(Machine machine)
    {
        world.Tell(machine.Name, "its daemon is told to STOP");
        machine.NoteTrouble();
        machine.Daemon!.IsStopping = true;
        machine.Daemon.After(0, () => machine.Daemon?.Feed(new ShutdownRequested()));
    }

    /// <summary>What <c>buoy history</c> gets from a node.</summary>
    public List<FailoverRecord> History(Machine at)
    {
        at.Daemon!.Feed(new ControlRequested(
            ++_requests, new ControlRequest(ControlCommand.History, new Dictionary<string, string>(), null)));
        return JsonSerializer.Deserialize(_lastOutput, ControlJson.Default.ListFailoverRecord)!;
    }

    /// <summary>C9: yes means stored, and without a warning on most disks.</summary>
    public void OnAnswer(long request, ControlResponse response)
    {
        _lastOutput = response.Output;
        _awaited.GetValueOrDefault(request)?.Invoke(response);
        if (!_asked.Remove(request, out int change) || response.Status != ControlStatus.Ok)
        {
            return;
        }

        _promised.Add(change);
        int disks = world.Machines.Count(m => IsStored(m, change)) + _destroyedCopies.GetValueOrDefault(change);
        if (disks <= (response.Error is null ? world.Machines.Count / 2 : 0))
        {
            world.Watch.Violations.Add($"C9: change {change} is acknowledged at {world.Now}, on {disks} disks");
        }
    }

    /// <summary>The acknowledged changes that are neither in the configuration nor in a conflict.</summary>
    public List<int> Lost(ClusterController controller)
    {
        string configuration = controller.Cib.Element("configuration")!.ToString();
        var fates = _promised.ToLookup(n => Has(configuration, n) ? "kept"
            : controller.Conflicts.Any(c => Has(c.Xml, n)) ? "reported as a conflict"
            : _destroyed.Contains(n) ? "destroyed with its last disk" : "lost");
        fates.ToList().ForEach(f => Fates[$"acknowledged change {f.Key}"] = f.Count());
        return [.. fates["lost"]];
    }

    private static string Mark(int change) => $"({change})";

    private static bool Has(string text, int change) => text.Contains(Mark(change), StringComparison.Ordinal);

    private static bool IsStored(Machine machine, int change) => Has(machine.Cib, change);

    public void Apply(Machine at, CibOperation[] change, Action<ControlResponse> done) =>
        _awaited[Apply(at, change)] = done;

    private long Apply(Machine at, params CibOperation[] operations)
    {
        long id = ++_requests;
        string body = JsonSerializer.Serialize([.. operations], CibJson.Default.ListCibOperation);
        at.Daemon!.After(0, () => at.Daemon?.Feed(new ControlRequested(id,
            new ControlRequest(ControlCommand.CibApply, new Dictionary<string, string>(), body))));
        return id;
    }
}
