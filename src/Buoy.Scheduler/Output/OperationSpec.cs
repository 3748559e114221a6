using System.Globalization;
using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Output;

/// <summary>
/// An operation with its result, as options of crm_simulate give it: <c>RSC_TASK_INTERVALMS@NODE=RC</c>.
/// </summary>
/// <param name="Text">As the user wrote it.</param>
public sealed record OperationSpec(string Text, string Resource, string Task, long IntervalMs, string Node, int Rc)
{
    /// <summary>
    /// Parses an operation. Returns null for text of another form, and <paramref name="error"/> then says what is
    /// wrong.
    /// </summary>
    public static OperationSpec? Parse(string text, out string error)
    {
        int at = text.IndexOf('@'), equals = text.LastIndexOf('=');
        if (at <= 0 || equals < at)
        {
            error = $"Invalid operation spec: {text}.  Expected RSC_TASK_INTERVALMS@NODE=RC";
            return null;
        }

        string key = text[..at], node = text[(at + 1)..equals];
        int interval = key.LastIndexOf('_');
        int task = interval <= 0 ? -1 : key.LastIndexOf('_', interval - 1);

        // The tasks migrate_to and migrate_from have an underscore in their names.
        if (task > 0 && key[..interval].EndsWith("_migrate_to", StringComparison.Ordinal))
        {
            task = interval - "_migrate_to".Length;
        }
        else if (task > 0 && key[..interval].EndsWith("_migrate_from", StringComparison.Ordinal))
        {
            task = interval - "_migrate_from".Length;
        }

        if (task <= 0
            || !long.TryParse(key.AsSpan(interval + 1), NumberStyles.None, CultureInfo.InvariantCulture, out long ms))
        {
            error = $"Invalid operation spec: {text}.  '{key}' is not RSC_TASK_INTERVALMS";
            return null;
        }

        if (node.Length == 0
            || !int.TryParse(text.AsSpan(equals + 1), NumberStyles.None, CultureInfo.InvariantCulture, out int rc))
        {
            error = $"Invalid operation spec: {text}.  Expected a node and a return code after '@'";
            return null;
        }

        error = "";
        return new OperationSpec(text, key[..task], key[(task + 1)..interval], ms, node, rc);
    }
}
