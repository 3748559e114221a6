using Buoy.Control;
using Buoy.Service.Verdicts;

namespace Buoy.Shell.Levels;

/// <summary><c>crm cluster conflicts [show ID | dismiss ID|all]</c>.</summary>
internal static class ConflictsCommand
{
    public static bool Run(Crm crm, IReadOnlyList<string> arguments)
    {
        switch (arguments)
        {
            case []:
                var conflicts = crm.Connection.Membership().Conflicts ?? [];
                crm.Output.Write(conflicts.Count == 0 ? "No conflicts\n"
                    : string.Join('\n', conflicts.Select(c => $"{SharingFindings.Conflict(c)}\n{Losing(c.Id)}")));
                return true;
            case ["show", var id]:
                crm.Output.Write(Losing(id));
                return true;
            case ["dismiss", var id]:
                crm.Connection.Call(ControlCommand.DismissConflict, null, ("id", id));
                return true;
            default:
                crm.Messages.Error($"conflicts: found '{string.Join(' ', arguments)}', "
                    + "expected nothing, show ID, or dismiss ID|all");
                return false;
        }

        string Losing(string id) => crm.Connection.Call(ControlCommand.ShowConflict, null, ("id", id));
    }
}
