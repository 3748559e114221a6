namespace Buoy.Catalog;

/// <summary>What the value of a parameter is, as the OCF resource agent API names it.</summary>
public enum ParameterType
{
    /// <summary>A text.</summary>
    String,

    /// <summary>true or false, and their other spellings.</summary>
    Boolean,

    /// <summary>A whole number.</summary>
    Integer,

    /// <summary>A time with its unit, as 30min.</summary>
    Time,
}

/// <summary>A parameter that a built-in agent takes.</summary>
/// <param name="Default">In force where the parameter is not given; null: none.</param>
/// <param name="Short">A few words, for lists.</param>
/// <param name="Long">All that a user must know.</param>
public sealed record AgentParameter(string Name, ParameterType Type, string? Default, string Short, string Long)
{
    /// <summary>The agent does not start without it.</summary>
    public bool IsRequired { get; init; }

    /// <summary>No two resources of the agent may have the same value.</summary>
    public bool IsUnique { get; init; }

    /// <summary>A change takes effect without a restart of the resource.</summary>
    public bool IsReloadable { get; init; }

    /// <summary>
    /// Why a parameter of the original agent does nothing here: only a value that turns it off is taken. Null: it
    /// works.
    /// </summary>
    public string? Unavailable { get; init; }

    /// <summary>It has no effect outside a clone, so only a clone is refused for it.</summary>
    public bool IsForClones { get; init; }

    /// <summary>What users read about it.</summary>
    public string Explanation
    {
        get
        {
            if (Unavailable is null)
            {
                return Long;
            }

            if (IsForClones)
            {
                return $"It has no effect, and is refused in a clone: {Unavailable}.";
            }

            return $"Not available: {Unavailable}. Only a value that turns it off is taken.";
        }
    }
}
