using System.Globalization;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Control;

namespace Buoy.Cluster.Controller;

/// <summary>
/// The state that the parts of a controller share: the replica, the members, the current time, and the list of effects
/// to be carried out.
/// </summary>
internal sealed class ControllerContext(ControllerOptions options)
{
    public ControllerOptions Options => options;

    public uint NodeId => options.NodeId;

    public string NodeName => options.NodeName;

    public CibReplica Cib { get; } = new(new XElement(options.InitialCib));

    /// <summary>The effects of the event that is being handled.</summary>
    public List<ControllerEffect> Effects { get; } = [];

    /// <summary>The time of the event that is being handled.</summary>
    public ControllerTime Now { get; set; }

    /// <summary>The members' names.</summary>
    public SortedDictionary<uint, string> Names { get; } = [];

    /// <summary>The deadlines in monotonic ms, by name. Setting a name again moves its deadline.</summary>
    public SortedDictionary<string, long> Deadlines { get; } = new(StringComparer.Ordinal);

    /// <summary>A <see cref="TurnEnded"/> event is on its way.</summary>
    public bool IsTurnRequested { get; set; }

    public long WallSeconds => Now.Wall.ToUnixTimeSeconds();

    public static string NodeKey(uint id) => id.ToString(CultureInfo.InvariantCulture);

    public string NameOf(uint id) => Names.TryGetValue(id, out string? n) ? n : NodeKey(id);

    public bool IsMember(string name) => Names.ContainsValue(name);

    /// <summary>Multicasts a message to every member, in total order.</summary>
    public void Send(ClusterMessage m) => Effects.Add(new Multicast(ClusterJson.Encode(m)));

    public void Log(LogEvent e) => Effects.Add(new LogRecord(e));

    public void SetDeadline(string name, long dueMs) => Deadlines[name] = dueMs;

    /// <summary>Asks for one <see cref="TurnEnded"/>, after the events that are waiting.</summary>
    public void RequestTurn()
    {
        if (!IsTurnRequested)
        {
            IsTurnRequested = true;
            Effects.Add(new RequestTurn());
        }
    }

    /// <summary>A local request has succeeded.</summary>
    public void Respond(long id, string text = "") =>
        Effects.Add(new RespondToControl(id, new ControlResponse(ControlStatus.Ok, text)));

    public void Refuse(long id, int status, string text) =>
        Effects.Add(new RespondToControl(id, new ControlResponse(status, "", text)));

    /// <summary>
    /// Returns a cluster option's duration in ms, or the default. The format is that of Pacemaker Explained: a number
    /// with a unit, or seconds without one.
    /// </summary>
    public long Duration(string option, long defaultMs) => CibTime.Milliseconds(Cib.Option(option)) ?? defaultMs;
}
