using System.Reflection;
using System.Reflection.Emit;

namespace Buoy.Repository.Tests;

/// <summary>What compiled types refer to. Constants leave no trace there.</summary>
internal static class TypeUses
{
    /// <summary>Every type that a declaration or a body names.</summary>
    public static IEnumerable<Type> Of(Type type)
    {
        const BindingFlags All =
            BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.Static
            | BindingFlags.DeclaredOnly;
        var found = new HashSet<Type>();
        Add(type.BaseType);
        foreach (var i in type.GetInterfaces().Except(type.BaseType?.GetInterfaces() ?? []))
        {
            Add(i);
        }

        foreach (var f in type.GetFields(All))
        {
            Add(f.FieldType);
        }

        foreach (var m in type.GetMethods(All).Cast<MethodBase>().Concat(type.GetConstructors(All)))
        {
            Add((m as MethodInfo)?.ReturnType);
            foreach (var p in m.GetParameters())
            {
                Add(p.ParameterType);
            }

            if (m.GetMethodBody() is { } body)
            {
                foreach (var l in body.LocalVariables)
                {
                    Add(l.LocalType);
                }

                foreach (var member in Named(m, body.GetILAsByteArray()!))
                {
                    Add(member as Type ?? member.DeclaringType);
                    Add((member as FieldInfo)?.FieldType);
                }
            }
        }

        return found;

        void Add(Type? t)
        {
            if (t is null)
            {
                return;
            }

            if (t.HasElementType)
            {
                Add(t.GetElementType());
                return;
            }

            if (found.Add(t))
            {
                foreach (var argument in t.GetGenericArguments())
                {
                    Add(argument);
                }
            }
        }
    }

    /// <summary>
    /// Members whose tokens stand in a body (ECMA-335 III: one or two bytes of operation, then its operand).
    /// </summary>
    private static IEnumerable<MemberInfo> Named(MethodBase method, byte[] il)
    {
        Type[]? ofType = method.DeclaringType!.IsGenericType ? method.DeclaringType.GetGenericArguments() : null;
        Type[]? ofMethod = method.IsGenericMethod ? method.GetGenericArguments() : null;
        for (int at = 0; at < il.Length;)
        {
            var code = il[at] == 0xFE ? Codes[unchecked((short)(0xFE00 | il[at + 1]))] : Codes[il[at]];
            at += code.Size;
            switch (code.OperandType)
            {
                case OperandType.InlineNone:
                    break;
                case OperandType.InlineField or OperandType.InlineMethod or OperandType.InlineTok
                    or OperandType.InlineType:
                    if (method.Module.ResolveMember(BitConverter.ToInt32(il, at), ofType, ofMethod) is { } member)
                    {
                        yield return member;
                    }

                    at += 4;
                    break;
                case OperandType.InlineSwitch:
                    at += 4 + (4 * BitConverter.ToInt32(il, at));
                    break;
                case OperandType.InlineI8 or OperandType.InlineR:
                    at += 8;
                    break;
                case OperandType.InlineVar:
                    at += 2;
                    break;
                case OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar:
                    at++;
                    break;
                default:
                    at += 4;
                    break;
            }
        }
    }

    private static readonly Dictionary<short,
        OpCode> Codes = typeof(OpCodes).GetFields().Select(f => (OpCode)f.GetValue(null)!)
        .ToDictionary(c => c.Value);
}
