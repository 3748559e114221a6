using System.Text.Json.Serialization;

namespace Buoy.Control;

/// <summary>The fencing commands, each documented with its arguments and its output.</summary>
public static class FencingCommand
{
    /// <summary>
    /// Fences <c>node</c> with <c>action</c> (reboot, off or on) on behalf of <c>client</c>. <c>timeout</c>,
    /// <c>delay</c> and <c>tolerance</c> are optional, in ms. If the node was fenced that way within the tolerance,
    /// that is enough. The response comes when fencing is done; an error says what was tried.
    /// </summary>
    public const string Fence = "fence";

    /// <summary>
    /// Records an operator's confirmation that <c>node</c> is certainly down. It also takes the argument <c>client</c>.
    /// </summary>
    public const string Confirm = "fence-confirm";

    /// <summary>Output: JSON list of <see cref="FencingReport"/>, newest first.</summary>
    public const string History = "fence-history";

    /// <summary>
    /// Removes the finished operations from the fencing history: those of <c>node</c> if it is given, otherwise all.
    /// </summary>
    public const string Forget = "fence-forget";

    /// <summary>
    /// Outputs the ids of the fence devices, one per line. With <c>node</c>, it lists only those that may fence that
    /// node.
    /// </summary>
    public const string Devices = "fence-devices";
}

/// <summary>One fencing operation.</summary>
/// <param name="Id">Identifies the operation in the whole cluster.</param>
/// <param name="Target">The fenced node.</param>
/// <param name="Action">reboot, off or on.</param>
/// <param name="Origin">The node that asked for it.</param>
/// <param name="Client">The program that asked, with its process number where it has one.</param>
/// <param name="Delegate">The node that carried it out, or null if none has yet.</param>
/// <param name="State">pending, success or failed.</param>
/// <param name="At">The wall-clock time in seconds at which it ended, or at which it began if it is pending.</param>
/// <param name="Device">The device that did it, or <c>watchdog</c>, or <c>manual_ack</c>.</param>
/// <param name="Reason">Why it failed.</param>
public sealed record FencingReport(
    string Id, string Target, string Action, string Origin, string Client, string? Delegate, string State, long At,
    string? Device = null, string? Reason = null);

/// <summary>What the daemon would try in order to fence a node that it has lost.</summary>
/// <param name="Levels">The fencing levels. All devices of a level must succeed, and one level is enough.</param>
/// <param name="HasWatchdog">Whether the node's watchdog resets it even if no device does.</param>
/// <param name="Unusable">Why other devices or levels would not be tried.</param>
public sealed record FencingPreview(
    string Node, IReadOnlyList<IReadOnlyList<FencingDevice>> Levels, bool HasWatchdog, IReadOnlyList<string> Unusable);

/// <summary>A device of a <see cref="FencingPreview"/>.</summary>
/// <param name="HasDynamicList">Whether only the device's agent knows if it can fence that node.</param>
/// <param name="Nodes">The other members that may use it.</param>
public sealed record FencingDevice(string Id, bool HasDynamicList, IReadOnlyList<string> Nodes);

/// <summary>Source-generated JSON of the fencing commands.</summary>
[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(List<FencingReport>))]
public sealed partial class FencingJson : JsonSerializerContext;
