using Buoy.Balancer.Expressions.Patterns;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Rules.Actions;

/// <summary>What an action does to a list of patterns.</summary>
internal enum MapChange : byte { SetMap, DeleteMap, AddAcl, DeleteAcl }

/// <summary>
/// set-map, del-map, add-acl, del-acl (configuration manual 4.2). All shards see the change at once. As in HAProxy, the
/// action does nothing for a file that no ACL or map uses, because that file is not loaded.
/// </summary>
internal sealed unsafe class MapAction(
    PatternStore store, string file, MapChange change, IFormatString key, IFormatString? value) : RuleAction
{
    public override bool KeepsMemory => false;

    public override RuleResult Run(RuleRun run)
    {
        if (store.FindFile(file) is not { } reference || Text(run, key) is not { } pattern)
        {
            return RuleResult.Continue;
        }

        switch (change)
        {
            case MapChange.SetMap:
                if (Text(run, value!) is { } text)
                {
                    reference.SetOrAdd(pattern, text);
                }

                break;
            case MapChange.AddAcl:
                reference.AddOnce(pattern);
                break;
            default:
                reference.Delete(pattern);
                break;
        }

        return RuleResult.Continue;
    }

    private static string? Text(RuleRun run, IFormatString format)
    {
        byte* p = run.Format(format, out int length);
        return p == null ? null : ByteText.Of(new(p, length));
    }
}
