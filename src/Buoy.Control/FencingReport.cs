using System.Text.Json.Serialization;

namespace Buoy.Control;

/// <summary>Commands about fencing; each says its arguments and its output.</summary>
public static class FencingCommand
{
    /// <summary>
    /// Arguments <c>node</c>, <c>action</c> (reboot, off, on), <c>timeout</c> and <c>delay</c> in ms (optional),
    /// <c>tolerance</c> in ms (optional: such a fencing within that time before is enough), <c>client</c>. Answered
    /// when it is done; an error says what was tried.
    /// </summary>
    public const string Fence = "fence";

    /// <summary>Arguments <c>node</c>, <c>client</c>: a person says that the node is down for certain.</summary>
    public const string Confirm = "fence-confirm";

    /// <summary>Output: JSON list of <see cref="FencingReport"/>, newest first.</summary>
    public const string History = "fence-history";

    /// <summary>Argument <c>node</c> (optional): forgets the finished ones, of it or all.</summary>
    public const string Forget = "fence-forget";

    /// <summary>Argument <c>node</c> (optional: only those that may fence it). Output: ids of fence devices, one a
    /// line.</summary>
    public const string Devices = "fence-devices";
}

/// <summary>One fencing.</summary>
/// <param name="Id">Names it in the whole cluster.</param>
/// <param name="Target">The fenced node.</param>
/// <param name="Action">reboot, off or on.</param>
/// <param name="Origin">The node that asked for it.</param>
/// <param name="Client">The program that asked, with its process number where it has one.</param>
/// <param name="Delegate">Who did it; null: nobody yet.</param>
/// <param name="State">pending, success or failed.</param>
/// <param name="At">Begin while it is pending, else its end; wall clock, seconds.</param>
/// <param name="Device">The device that did it, or <c>watchdog</c>, or <c>manual_ack</c>.</param>
/// <param name="Reason">Why it failed.</param>
public sealed record FencingReport(
    string Id, string Target, string Action, string Origin, string Client, string? Delegate, string State, long At,
    string? Device = null, string? Reason = null);

/// <summary>What the daemon would try in order to fence a node that it has lost.</summary>
/// <param name="Levels">Each has devices that must all succeed. One level is enough.</param>
/// <param name="HasWatchdog">The node's watchdog ends it even if no device does.</param>
/// <param name="Unusable">Why other devices or levels would not be tried.</param>
public sealed record FencingPreview(
    string Node, IReadOnlyList<IReadOnlyList<FencingDevice>> Levels, bool HasWatchdog, IReadOnlyList<string> Unusable);

/// <summary>A device of a <see cref="FencingPreview"/>.</summary>
/// <param name="HasDynamicList">Only its agent knows whether it can fence that node.</param>
/// <param name="Nodes">The other members that may use it.</param>
public sealed record FencingDevice(string Id, bool HasDynamicList, IReadOnlyList<string> Nodes);

/// <summary>Source-generated JSON of the fencing commands.</summary>
[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(List<FencingReport>))]
public sealed partial class FencingJson : JsonSerializerContext;
