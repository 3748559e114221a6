using Buoy.Control;
using Buoy.Linux;

namespace Buoy.Cluster.Host;

/// <summary>The user behind a control connection, as the kernel and the C library's name services name him.</summary>
internal sealed record Caller(string User, string Groups)
{
    /// <summary>Users who may speak for others.</summary>
    private bool IsTrusted => User is "root" or "hacluster";

    /// <summary>The group whose members may ask the cluster, as with Pacemaker.</summary>
    private const string ClientGroup = "haclient";

    /// <summary>Its id on this system; null where it has none.</summary>
    public static int? ClientGroupId => ProcessAccounts.FindGroup(ClientGroup);

    /// <summary>
    /// What others than root and hacluster may ask for: to look, and to change what access rules can judge. The daemon
    /// itself, its ring and fencing are not for them.
    /// </summary>
    public bool May(ControlRequest request) => IsTrusted || Reads(request)
        || request.Command is ControlCommand.CibApply or ControlCommand.Cleanup or ControlCommand.WaitIdle
        or ControlCommand.Explain or ControlCommand.MapList or ControlCommand.GroupList or AttributeCommand.Update
        or AttributeCommand.Query;

    /// <summary>What metrics need. None of it changes anything, waits, or runs the scheduler.</summary>
    public static bool Reads(ControlRequest request) =>
        request.Command is ControlCommand.CibQuery or ControlCommand.Membership or ControlCommand.History
            or FencingCommand.History
        || (request.Command == ControlCommand.Drain && request.Arguments?.ContainsKey("limit") != true
            && request.Arguments?.ContainsKey("idle") != true);

    /// <summary>The caller with a user id; one that cannot be named has no rights of his own.</summary>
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
    /// A request's arguments with the user that counts: nobody can name another but root and hacluster.
    /// </summary>
    /// <param name="isReader">It came through the read-only socket.</param>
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
