using Buoy.Control;
using Buoy.Linux.Processes;

namespace Buoy.Cluster.Requests;

/// <summary>The user of a control connection, as the kernel and the C library's name services identify it.</summary>
internal sealed record Caller(string User, string Groups)
{
    /// <summary>Whether this user may send requests in the name of other users.</summary>
    private bool IsTrusted => User is "root" or "hacluster";

    /// <summary>The group whose members may send requests to the cluster, as with Pacemaker.</summary>
    private const string ClientGroup = "haclient";

    /// <summary>The ID of that group on this system, or null if it does not exist.</summary>
    public static int? ClientGroupId => ProcessAccounts.FindGroup(ClientGroup);

    /// <summary>
    /// Returns whether this user may make the request. Users other than root and hacluster may read, and may make
    /// changes that ACLs can control. They may not control the daemon itself, its ring or fencing.
    /// </summary>
    public bool May(ControlRequest request)
    {
        if (IsOnlyForRoot(request))
        {
            return User == "root";
        }

        return IsTrusted || Reads(request)
            || request.Command is ControlCommand.CibApply or ControlCommand.Cleanup or ControlCommand.WaitIdle
            or ControlCommand.Explain or ControlCommand.MapList or ControlCommand.GroupList or AttributeCommand.Update
            or AttributeCommand.Query or ControlCommand.Traffic or HoldCommand.ListBlocks;
    }

    /// <summary>The URLs of alerts are secrets, and their programs run as root.</summary>
    public static bool IsOnlyForRoot(ControlRequest request) => request.Command == AlertRequest.Command;

    /// <summary>
    /// Returns whether the request is one of those that metrics need. None of them changes anything, waits, or runs the
    /// scheduler.
    /// </summary>
    public static bool Reads(ControlRequest request) =>
        request.Command is ControlCommand.Facts or ControlCommand.CibQuery or ControlCommand.Membership
            or ControlCommand.History or FencingCommand.History or ControlCommand.TrafficTotals
        || (request.Command == ControlCommand.Drain && request.Arguments?.ContainsKey("limit") != true
            && request.Arguments?.ContainsKey("idle") != true);

    /// <summary>Returns the caller for a user ID. An ID without an account becomes the user nobody.</summary>
    public static Caller Of(uint? id)
    {
        if (id is 0)
        {
            return new Caller("root", "");
        }

        if (id is { } number && ProcessAccounts.FindAccount(number) is { } account)
        {
            return new Caller(account.Name, string.Join(',', ProcessAccounts.GroupsOf(account)));
        }

        return new Caller("nobody", "");
    }

    /// <summary>
    /// Returns a request's arguments with the effective user and groups. Only root and hacluster may name another user.
    /// </summary>
    /// <param name="isReader">The request came through the read-only socket.</param>
    public IReadOnlyDictionary<string, string> Sign(
        IReadOnlyDictionary<string, string>? arguments, bool isReader = false)
    {
        var signed = new Dictionary<string, string>(arguments ?? new Dictionary<string, string>());
        if (!IsTrusted || !signed.ContainsKey("user"))
        {
            signed["user"] = User;
            signed["groups"] = Groups;
        }

        signed.Remove(ControlPaths.ReaderGroup);
        if (isReader)
        {
            signed[ControlPaths.ReaderGroup] = "";
        }

        return signed;
    }
}
