using Buoy.Balancer.Expressions.Samples;

namespace Buoy.Balancer.Expressions.Conditions;

/// <summary>One ACL in a condition.</summary>
/// <param name="Negated">Preceded by <c>!</c>.</param>
/// <param name="EndsGroup">The last of the ACLs that must all be true; after it comes <c>or</c> or the end.</param>
internal readonly record struct ConditionTerm(Acl Acl, bool Negated, bool EndsGroup);

/// <summary>
/// An <c>if</c> or <c>unless</c> condition (manual 7.2) as a flat list of terms in groups. It holds if all terms of one
/// group are true.
/// </summary>
internal sealed class Condition(bool unless, IReadOnlyList<ConditionTerm> terms)
{
    private readonly ConditionTerm[] _terms = [.. terms];

    public bool Unless { get; } = unless;

    public IReadOnlyList<ConditionTerm> Terms => _terms;

    /// <summary>Is the rule to be applied?</summary>
    public AclResult Evaluate(SampleScope scope)
    {
        var result = AclResult.False;
        var group = AclResult.True;
        for (int i = 0; i < _terms.Length; i++)
        {
            ref readonly var term = ref _terms[i];

            // An undecided term also ends its group: a later term must neither decide the group nor have its side
            // effect.
            if (group == AclResult.True)
            {
                var one = term.Acl.Evaluate(scope);
                group = term.Negated ? Not(one) : one;
            }

            if (!term.EndsGroup)
            {
                continue;
            }

            if (group == AclResult.True)
            {
                result = AclResult.True;
                break;
            }

            result |= group;
            group = AclResult.True;
        }

        return Unless ? Not(result) : result;
    }

    private static AclResult Not(AclResult v) => v switch
    {
        AclResult.True => AclResult.False,
        AclResult.False => AclResult.True,
        _ => v,
    };
}
